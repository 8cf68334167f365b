// Markdown to safe HTML.
import DOMPurify from "dompurify";
import MarkdownIt from "markdown-it";
import { codeAndTables } from "../prose";
import { Blocks } from "./blocks";
import { formulas, hasFormula } from "./formulas";

const markdown = new MarkdownIt({ html: false, linkify: true, breaks: true, typographer: false });
const rules = markdown.renderer.rules;

let highlight: ((code: string, language: string) => string | null) | null = null;
let maths: ((tex: string, display: boolean) => string) | null = null;

codeAndTables(markdown, (code, language) => highlight?.(code, language) ?? null);
// A picture from elsewhere would tell its host who reads what: it becomes a link.
rules.image = (tokens, index) => {
  const token = tokens[index];
  const source = markdown.utils.escapeHtml(String(token?.attrGet("src") ?? ""));
  return `<a href="${source}">${markdown.utils.escapeHtml(token?.content || "image")}</a>`;
};
formulas(markdown, (tex, display) => maths?.(tex, display) ?? null);

// Only outer blocks: `auto` skips the text of inner elements that have a direction. The styles order the inner ones.
markdown.core.ruler.push("direction", ({ tokens }) => {
  for (const token of tokens) if (token.level === 0 && token.nesting === 1) token.attrSet("dir", "auto");
});

// "[2]" in the text stands for the second source, if the answer has one.
markdown.inline.ruler.before("link", "citation", (state, silent) => {
  const found = /^\[(\d{1,2})\](?![([])/.exec(state.src.slice(state.pos, state.pos + 5));
  const sources = (state.env as Environment).sources ?? 0;
  if (!found || Number(found[1]) < 1 || Number(found[1]) > sources) return false;
  if (!silent) state.push("citation", "", 0).content = found[1]!;
  state.pos += found[0].length;
  return true;
});
rules.citation = (tokens, index) => {
  const number = tokens[index]?.content ?? "";
  return `<button type="button" class="citation" data-cite="${number}" aria-label="Source ${number}">${number}</button>`;
};

DOMPurify.addHook("afterSanitizeAttributes", (node) => {
  if (node.tagName !== "A") return;
  node.setAttribute("target", "_blank");
  node.setAttribute("rel", "noopener noreferrer nofollow");
});

type Environment = { sources?: number };

/** Loads what the text needs beside plain Markdown. Answers whether that was not there before. */
export async function prepare(text: string): Promise<boolean> {
  const needsCode = highlight === null && /(```|~~~)[ \t]*\w/.test(text);
  const needsMaths = maths === null && hasFormula(text);
  await Promise.all([
    needsCode && import("./highlight").then((module) => (highlight = module.highlight)),
    needsMaths && import("./maths").then((module) => (maths = module.maths)),
  ]);
  return needsCode || needsMaths;
}

/** The blocks of one answer. With `sources` in the environment, `[1]` to `[sources]` become buttons. */
export function blocksOfAnswer(): Blocks {
  return new Blocks(markdown, sanitize);
}

/** All blocks in one call: each call creates a document, and collecting hundreds of documents holds up the page. */
function sanitize(blocks: string[]): string[] {
  const html = blocks.map((block) => `<div>${block}</div>`).join("");
  const safe = DOMPurify.sanitize(html, { USE_PROFILES: { html: true, mathMl: true }, ADD_ATTR: ["target"], RETURN_DOM_FRAGMENT: true });
  return Array.from(safe?.children ?? [], (block) => block.innerHTML);
}
