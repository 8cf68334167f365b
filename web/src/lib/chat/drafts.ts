// Unsent messages, stored in the browser for each conversation. Their files last as long as the page.
import type { Attachments } from "$lib/documents/attachments.svelte";

const PREFIX = "troupe.draft.";
const files = new Map<string, Attachments>();

export function filesOfDraft(conversation: string, create: () => Attachments): Attachments {
  const attachments = files.get(conversation) ?? create();
  files.set(conversation, attachments);
  return attachments;
}

export function readDraft(conversation: string): string {
  try {
    return localStorage.getItem(PREFIX + conversation) ?? "";
  } catch {
    return "";
  }
}

export function keepDraft(conversation: string, text: string): void {
  try {
    if (text) localStorage.setItem(PREFIX + conversation, text);
    else localStorage.removeItem(PREFIX + conversation);
  } catch {
    // storage is off: drafts last as long as the page
  }
}

export function forgetDraft(conversation: string): void {
  keepDraft(conversation, "");
  files.get(conversation)?.close();
  files.delete(conversation);
}

/** Appends the text of a draft to another. Its files, if it has any, take the place of the other's. */
export function moveDraft(from: string, to: string): void {
  keepDraft(to, [readDraft(to), readDraft(from)].filter(Boolean).join("\n\n"));
  const moved = files.get(from);
  if (moved && (moved.items.length > 0 || moved.screen)) {
    files.get(to)?.close();
    files.set(to, moved);
    files.delete(from);
  }
  forgetDraft(from);
}

/** Deletes all drafts at sign-out, so that the next person at this browser does not see them. */
export function forgetAllDrafts(): void {
  for (const attachments of files.values()) attachments.close();
  files.clear();
  try {
    for (const key of Object.keys(localStorage)) if (key.startsWith(PREFIX)) localStorage.removeItem(key);
  } catch {
    // nothing was kept
  }
}
