// The HTML of a growing Markdown text, block by block. Only the end of the text is parsed again, so the work for a new piece does not grow
// with the answer. Pure.
import type MarkdownIt from "markdown-it";

/** Further text can change the last block, and join that block to the one before: "2" and then "2." below a numbered list. */
const OPEN_BLOCKS = 2;

/** What the parser notes about a text. With a link definition or an unclosed formula, further text can change any block. */
type Notes = Parameters<InstanceType<typeof MarkdownIt>["parse"]>[1] & { hasOpenFormula?: boolean };
type Block = { html: string; safe?: string };

export class Blocks {
  #blocks: Block[] = [];
  /** The beginning of the text that further text cannot change, and the number of its blocks. */
  #settled = { text: "", blocks: 0 };
  #environment = "";

  constructor(
    private readonly markdown: InstanceType<typeof MarkdownIt>,
    private readonly sanitize: (blocks: string[]) => string[],
  ) {}

  /** The safe HTML of each top-level block. `environment` is what the HTML depends on beside the text. */
  render(text: string, environment: object = {}): string[] {
    const described = JSON.stringify(environment);
    if (described !== this.#environment || !text.startsWith(this.#settled.text)) this.#settled = { text: "", blocks: 0 };
    this.#environment = described;
    const settled = this.#settled;
    const rest = text.slice(settled.text.length);
    const notes: Notes = { ...environment };
    const tokens = this.markdown.parse(rest, notes);
    if (notes.references && settled.blocks > 0) {
      this.#settled = { text: "", blocks: 0 };
      return this.render(text, environment);
    }

    const before = this.#blocks.splice(settled.blocks);
    const firstLines: number[] = [];
    let start = 0;
    let depth = 0;
    tokens.forEach((token, index) => {
      depth += token.nesting;
      if (depth !== 0) return;
      const html = this.markdown.renderer.render(tokens.slice(start, index + 1), this.markdown.options, notes);
      const known = before[firstLines.length];
      this.#blocks.push(known?.html === html ? known : { html });
      firstLines.push(tokens[start]?.map?.[0] ?? 0);
      start = index + 1;
    });

    const changed = this.#blocks.filter(({ safe }) => safe === undefined);
    const sanitized = changed.length > 0 ? this.sanitize(changed.map(({ html }) => html)) : [];
    changed.forEach((block, index) => (block.safe = sanitized[index] ?? ""));

    const openLine = firstLines.at(-OPEN_BLOCKS);
    if (openLine !== undefined && !notes.references && !notes.hasOpenFormula) {
      const lines = rest.split(/(?<=\n|\r(?!\n))/, openLine);
      this.#settled = { text: settled.text + lines.join(""), blocks: this.#blocks.length - OPEN_BLOCKS };
    }
    return this.#blocks.map(({ safe = "" }) => safe);
  }
}
