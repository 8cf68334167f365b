// What the UI says about documents and collections that may be out of date. Pure.
import type { Document, Turn } from "$lib/types";

export type StaleReason = NonNullable<Document["stale"]>;

export const STALE_TEXTS: Record<StaleReason, { label: string; sentence: string }> = {
  file_missing: { label: "file missing", sentence: "The file is no longer in its folder, and may have been deleted." },
  earlier_version: { label: "earlier version", sentence: "This is an earlier version, because the latest one could not be read." },
};

const DOCUMENT_TOOLS = ["search_documents", "read_document", "list_documents", "query_tables", "look_at_picture", "find_similar_pictures"];

/** The notices of a turn's document tools, each once, unless the answer has them already. A language model may leave them out. */
export function staleNoticesOf(turn: Pick<Turn, "calls">, answer: string): string[] {
  const said = answer.replaceAll("\\", "");
  const calls = turn.calls.filter(({ server, tool }) => server === "troupe" && DOCUMENT_TOOLS.includes(tool));
  const notices = calls.flatMap(({ result }) => (result as { _meta?: { "troupe/notices"?: string[] } } | null)?._meta?.["troupe/notices"] ?? []);
  return [...new Set(notices)].filter((notice) => !said.includes(notice));
}
