// The sources of an answer: the passages that its tools returned, in the order of their numbers in the text. Pure.
import type { FoundPassage, Turn } from "$lib/types";
import { citedName } from "./addresses";

export function citationsOf(turn: Pick<Turn, "calls">): FoundPassage[] {
  return turn.calls.flatMap(({ result }) => {
    const passages = (result as { structuredContent?: { passages?: unknown } } | null)?.structuredContent?.passages;
    return Array.isArray(passages) ? (passages as FoundPassage[]).filter(isPassage) : [];
  });
}

/** Any server can return a field with this name, so its content is checked. */
function isPassage(passage: Partial<FoundPassage> | null): boolean {
  return typeof passage?.document_id === "string" && typeof passage.number === "number" && typeof passage.text === "string" && typeof passage.name === "string";
}

/** An answer without its closing list of sources, which is there for clients that show only text. */
export function withoutSourceList(text: string, sources: Pick<FoundPassage, "name" | "address">[]): string {
  const start = text.lastIndexOf("\n\n");
  const isSource = (line: string) => sources.some((source, index) => line.replaceAll("\\", "").startsWith(`[${index + 1}] ${citedName(source)}`));
  return start > 0 && text.slice(start).trim().split("\n").every(isSource) ? text.slice(0, start) : text;
}

/** The text of a passage without the marks of headings. */
export function withoutHeadingMarks(text: string): string {
  return text.replace(/^```[^]*?^```|^#{1,6} +/gm, (found) => (found.startsWith("#") ? "" : found));
}
