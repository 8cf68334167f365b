// Splits a text into parts, so that the first part plays while the next is generated. Pure.

/** Length of a part. The first part is a single sentence, so that playback starts early. */
const PART_LETTERS = 240;
const sentences = new Intl.Segmenter("en", { granularity: "sentence" });

export function partsOf(text: string): string[] {
  const parts: string[] = [];
  for (const { segment } of sentences.segment(text.trim())) {
    const last = parts.at(-1);
    const isFull = last === undefined || parts.length === 1 || last.length + segment.length > PART_LETTERS;
    if (isFull && /[\p{L}\p{N}]/u.test(segment)) parts.push(segment);
    else if (last !== undefined) parts[parts.length - 1] = last + segment;
  }
  return parts;
}

/** A text that is still being written, without its last sentence, which may go on. */
export function completeSentences(text: string): string {
  return text.slice(0, [...sentences.segment(text)].at(-1)?.index ?? 0);
}

/** Progress in the whole text, 0 to 1, after `share` of the part at `index`. Estimates time by the number of letters. */
export function progressAt(parts: string[], index: number, share: number): number {
  const before = parts.slice(0, index).join("").length;
  return (before + (parts[index]?.length ?? 0) * share) / Math.max(1, parts.join("").length);
}

/** The part at this progress, and the progress within the part. */
export function placeOf(parts: string[], progress: number): { index: number; share: number } {
  let left = Math.min(1, Math.max(0, progress)) * parts.join("").length;
  for (const [index, part] of parts.entries()) {
    if (left < part.length) return { index, share: left / part.length };
    left -= part.length;
  }
  return { index: Math.max(0, parts.length - 1), share: 1 };
}
