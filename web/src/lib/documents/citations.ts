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

/** The numbers that a text cites, as `[2]` or `[2, 3]`. */
export function citedNumbers(text: string): Set<number> {
  const lists = text.match(/(?<=\[)\d{1,2}(?:, ?\d{1,2})*(?=\](?!\())/g) ?? [];
  return new Set(lists.flatMap((list) => list.split(",").map(Number)));
}

/** What the `page` of a passage counts in the document of this name. */
export function pageKindOf(name: string): "page" | "slide" | "sheet" {
  if (/\.(xls[xmb]?|xlt[xm]?|f?ods)$/i.test(name)) return "sheet";
  return /\.(pp[ts][xm]?|f?odp)$/i.test(name) ? "slide" : "page";
}

/** Where a passage is: `page 4`, `slide 2` or `sheet Orders`. Empty for a document without pages. */
export function placeOf({ name, page, heading }: Pick<FoundPassage, "name" | "page" | "heading">): string {
  if (!page) return "";
  const kind = pageKindOf(name);
  return `${kind} ${(kind === "sheet" && heading?.split(" › ")[0]) || page}`;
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
