// Finds a passage among the text items of a PDF page. Pure.
//
// Only letters and digits are compared, because spaces, hyphens and Markdown differ between the passage and the page. A run of words is
// marked only if the page has it exactly once.

/** A piece of a line, with the start of its baseline and its font size. `y` grows downwards. */
export type Item = { text: string; x: number; y: number; size: number };
/** The characters from `start` up to `end` of the item with this index. */
export type Mark = { item: number; start: number; end: number };
export type Marking = { marks: Mark[]; found: "all" | "part" | "nothing" };

/** A shorter run can match by chance. */
const RUN_CHARS_MIN = 16;
/** The same for a run that fills its items, such as a cell or a line of an address. */
const ITEM_CHARS_MIN = 6;
/** If less of the passage is found, the matches are probably other text with the same phrases. */
const PART_SHARE_MIN = 0.5;
const WORD = /[\p{L}\p{N}\p{M}]+/gu;
/** The header of a table is repeated or composed, so the page does not have it next to the rows. */
const TABLE_HEADER = /^\|.*\n\|[-:| ]+\|$/gm;

/** The page's words without gaps, and the index of the word that starts at each position. The end counts as a start. */
type PageText = { letters: string; words: Mark[]; starts: Map<number, number> };

export function markPassage(passage: string, items: Item[]): Marking {
  const words = (passage.replace(TABLE_HEADER, "").replaceAll("<br>", " ").match(WORD) ?? []).map(folded).filter(Boolean);
  const drawn = find(words, textOf(items, [...items.keys()]));
  // Some files draw a table column by column.
  const inRows = find(words, textOf(items, rowOrder(items)));
  const { marks, share } = inRows.share > drawn.share ? inRows : drawn;
  if (share < PART_SHARE_MIN) return { marks: [], found: "nothing" };
  return { marks, found: share === 1 ? "all" : "part" };
}

/** Without ligatures, accents and case. */
function folded(word: string): string {
  return word.normalize("NFKD").replace(/\p{M}/gu, "").toUpperCase();
}

function rowOrder(items: Item[]): number[] {
  const rows: (Item & { index: number })[][] = [];
  for (const item of items.map((item, index) => ({ ...item, index })).sort((a, b) => a.y - b.y)) {
    const row = rows.at(-1);
    if (row?.[0] && item.y - row[0].y < item.size / 2) row.push(item);
    else rows.push([item]);
  }
  return rows.flatMap((row) => row.sort((a, b) => a.x - b.x).map(({ index }) => index));
}

function textOf(items: Item[], order: number[]): PageText {
  const page: PageText = { letters: "", words: [], starts: new Map() };
  for (const item of order) {
    for (const { 0: word, index } of items[item]!.text.matchAll(WORD)) {
      page.starts.set(page.letters.length, page.words.length);
      page.words.push({ item, start: index, end: index + word.length });
      page.letters += folded(word);
    }
  }
  page.starts.set(page.letters.length, page.words.length);
  return page;
}

/** The marks, and the share of the passage's letters that they cover. */
function find(words: string[], page: PageText): { marks: Mark[]; share: number } {
  const total = words.join("").length;
  const marked = new Set<number>();
  let found = 0;
  for (let next = 0; next < words.length; ) {
    const { places, length, count } = longestRun(words.slice(next), page);
    const place = places.length === 1 ? places[0] : undefined;
    const fillsItems = place !== undefined && startsItem(place, page) && startsItem(place + length, page);
    const isLong = length >= Math.min(fillsItems ? ITEM_CHARS_MIN : RUN_CHARS_MIN, total);
    next += isLong ? count : 1;
    if (!isLong || place === undefined) continue;
    found += length;
    for (let word = page.starts.get(place)!; word < page.starts.get(place + length)!; word++) marked.add(word);
  }
  const marks: Mark[] = [];
  for (const [index, word] of page.words.entries()) {
    if (!marked.has(index)) continue;
    const last = marks.at(-1);
    if (last?.item === word.item && marked.has(index - 1)) last.end = word.end;
    else marks.push({ ...word });
  }
  return { marks, share: found / Math.max(total, 1) };
}

function startsItem(place: number, { words, starts }: PageText): boolean {
  const word = starts.get(place)!;
  return words[word]?.item !== words[word - 1]?.item;
}

/** The longest beginning of `words` that the page has as whole words: where it starts, and its numbers of letters and words. */
function longestRun(words: string[], page: PageText): { places: number[]; length: number; count: number } {
  let run = { places: [] as number[], length: 0, count: 0 };
  let candidates = [...page.starts.keys()];
  let length = 0;
  for (const [index, word] of words.entries()) {
    candidates = candidates.filter((place) => page.letters.startsWith(word, place + length));
    if (candidates.length === 0) break;
    length += word.length;
    const places = candidates.filter((place) => page.starts.has(place + length));
    if (places.length > 0) run = { places, length, count: index + 1 };
  }
  return run;
}
