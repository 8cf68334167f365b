// The attachments of an earlier question, of which some may have been deleted since.
import { get, path, ProblemError } from "$lib/api";
import { toasts } from "$lib/toasts.svelte";
import type { Attachment } from "$lib/types";

const DOCUMENT_NOT_FOUND = "T6101";

async function isDeleted({ id }: Attachment): Promise<boolean> {
  try {
    await get(path`/documents/${id}`);
    return false;
  } catch (error) {
    return error instanceof ProblemError && error.code === DOCUMENT_NOT_FOUND;
  }
}

/** Leaves out the deleted ones, and tells the person which. */
export async function withoutDeleted(attachments: Attachment[]): Promise<Attachment[]> {
  const deleted = await Promise.all(attachments.map(isDeleted));
  const names = attachments.filter((_, index) => deleted[index]).map(({ name }) => name);
  if (names.length > 0) toasts.ok(`Asked without ${names.join(", ")}, which ${names.length === 1 ? "was" : "were"} deleted`);
  return attachments.filter((_, index) => !deleted[index]);
}
