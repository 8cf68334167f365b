// A conversation as a file. Pure but for the download.
import { saveFile } from "$lib/download";
import { moment } from "$lib/format";
import type { Conversation, Turn } from "$lib/types";
import { changesOf, countsOf } from "./calls";

export type Format = "markdown" | "json";

const FORMATS: Record<Format, { extension: string; type: string; write: (conversation: Conversation) => string }> = {
  markdown: { extension: "md", type: "text/markdown", write: markdownOf },
  json: { extension: "json", type: "application/json", write: (conversation) => `${JSON.stringify(conversation, null, 2)}\n` },
};

export function markdownOf(conversation: Pick<Conversation, "title" | "created_at" | "history">): string {
  const head = `# ${conversation.title || "Conversation"}\n\n${moment(conversation.created_at, { hasYear: true })}`;
  return `${[head, ...conversation.history.map(ofTurn)].join("\n\n")}\n`;
}

function ofTurn(turn: Turn): string {
  const question = turn.question.replace(/^/gm, "> ");
  const files = (turn.attachments ?? []).map(({ name }) => name).join(", ");
  const tools = [...new Set(turn.calls.map((call) => `${call.server}/${call.tool}`))].join(", ");
  const changes = countsOf(changesOf(turn));
  const parts = [question, files && `*Files: ${files}*`, turn.answer, tools && `*Tools: ${tools}*`, changes && `*Changes: ${changes}*`];
  return [turn.is_replaced && "*Replaced by a later question:*", ...parts].filter(Boolean).join("\n\n");
}

export function fileName(title: string, extension: string): string {
  const words = title.normalize("NFKD").replace(/[^\p{L}\p{N}]+/gu, "-").replace(/^-+|-+$/g, "").slice(0, 60);
  return `${words || "conversation"}.${extension}`;
}

export function download(conversation: Conversation, format: Format): void {
  const { extension, type, write } = FORMATS[format];
  saveFile(fileName(conversation.title, extension), new Blob([write(conversation)], { type }));
}
