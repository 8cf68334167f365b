// Finds the sections of the manual that contain all words of a search. Pure.
import { manualHref } from "./addresses";
import type { Section } from "./pages";

export type Page = { page: string; title: string; sections: Section[] };
export type Hit = { title: string; href: string; snippet: [before: string, match: string, after: string] };

const CHARS_BEFORE = 60;
const CHARS_AFTER = 140;

/** Matches in titles and headings come first; among equals, task pages come before the reference. */
export function search(pages: Page[], typed: string): Hit[] {
  const phrase = typed.trim().toLowerCase();
  // The reference lists the setting `edge.listen` as `listen` below the heading `edge`.
  const words = phrase.split(/[\s.]+/).filter(Boolean).sort((a, b) => b.length - a.length);
  if (words.length === 0) return [];
  const hasAll = (text: string) => words.every((word) => text.includes(word));
  const found = [];
  for (const { page, title, sections } of pages) {
    for (const { level, heading, anchor, text } of sections) {
      const isTop = level === 1;
      const head = (isTop ? `${title} ${heading}` : heading).toLowerCase();
      const all = `${title} ${heading} ${text}`.toLowerCase();
      if (!hasAll(all)) continue;
      const rank = [hasAll(head), !page.startsWith("reference/"), head === phrase || (isTop && hasAll(head)), all.includes(phrase), words.filter((word) => head.includes(word)).length];
      const hit = { title: isTop ? title : `${title} › ${heading}`, href: manualHref(page, isTop ? "" : anchor), snippet: snippet(text, [phrase, ...words]) };
      found.push({ rank: rank.map(Number), hit });
    }
  }
  found.sort((a, b) => b.rank.map((value, at) => value - a.rank[at]!).find((difference) => difference !== 0) ?? 0);
  return found.map(({ hit }) => hit);
}

/** The text around the first of `wanted` that it contains, or its beginning. */
function snippet(text: string, wanted: string[]): Hit["snippet"] {
  const lower = text.toLowerCase();
  const match = wanted.find((part) => lower.includes(part)) ?? "";
  const start = lower.indexOf(match);
  const end = start + match.length;
  const before = start > CHARS_BEFORE ? text.slice(start - CHARS_BEFORE, start).replace(/^\S*\s/, "… ") : text.slice(0, start);
  const after = end + CHARS_AFTER < text.length ? text.slice(end, end + CHARS_AFTER).replace(/\s\S*$/, " …") : text.slice(end);
  return [before, text.slice(start, end), after];
}
