// Formulas in Markdown: $a$, $$a$$, \(a\) and \[a\]. Amounts of money are none: "$5 or $10".
import type MarkdownIt from "markdown-it";

type Delimiters = { open: string; close: string; display: boolean };
const DELIMITERS: Delimiters[] = [
  { open: "$$", close: "$$", display: true },
  { open: "\\[", close: "\\]", display: true },
  { open: "\\(", close: "\\)", display: false },
  { open: "$", close: "$", display: false },
];

/** Whether a text may have a formula. */
export const hasFormula = (text: string): boolean => /\$[^\s$]|\$\$|\\[([]/.test(text);

/** `draw` answers the formula's HTML; nothing while it cannot. */
export function formulas(markdown: InstanceType<typeof MarkdownIt>, draw: (tex: string, display: boolean) => string | null): void {
  const { escapeHtml } = markdown.utils;

  markdown.inline.ruler.before("escape", "formula", (state, silent) => {
    const found = formulaAt(state.src, state.pos);
    if (!found) return false;
    if (!silent) {
      const token = state.push(found.display ? "formula_display" : "formula", "math", 0);
      token.content = found.tex;
      token.markup = found.source;
    }
    state.pos += found.source.length;
    return true;
  });

  // A formula of several lines is a block: blank lines and lists within it mean nothing.
  markdown.block.ruler.before("fence", "formula_block", (state, startLine, endLine, silent) => {
    const start = state.bMarks[startLine]! + state.tShift[startLine]!;
    const opening = DELIMITERS.find(({ open, display }) => display && state.src.startsWith(open, start));
    if (!opening) return false;
    const end = state.src.indexOf(opening.close, start + opening.open.length);
    if (end < 0) state.env.hasOpenFormula = true;
    if (end < 0 || end >= state.eMarks[endLine - 1]!) return false;
    const after = end + opening.close.length;
    let line = startLine;
    while (state.eMarks[line]! < after) line++;
    if (state.src.slice(after, state.eMarks[line]).trim() !== "") return false;
    if (silent) return true;
    const token = state.push("formula_display", "math", 0);
    token.content = state.src.slice(start + opening.open.length, end).trim();
    token.markup = state.src.slice(start, after);
    token.map = [startLine, line + 1];
    state.line = line + 1;
    return true;
  }, { alt: ["paragraph"] });

  const drawn = (display: boolean): NonNullable<typeof markdown.renderer.rules.formula> => (tokens, index) => {
    const { content = "", markup = "" } = tokens[index] ?? {};
    return draw(content, display) ?? `<code>${escapeHtml(markup)}</code>`;
  };
  markdown.renderer.rules.formula = drawn(false);
  markdown.renderer.rules.formula_display = (...parts) => `<div class="formula" tabindex="0">${drawn(true)(...parts)}</div>`;
}

function formulaAt(text: string, at: number): { tex: string; source: string; display: boolean } | null {
  const delimiters = DELIMITERS.find(({ open }) => text.startsWith(open, at));
  if (!delimiters) return null;
  const { open, close, display } = delimiters;
  const start = at + open.length;
  if (open === "$" && /^(\s|$)/.test(text.slice(start, start + 1))) return null;
  for (let end = text.indexOf(close, start); end >= 0; end = text.indexOf(close, end + 1)) {
    const tex = text.slice(start, end);
    if (tex.endsWith("\\") && close.startsWith("$")) continue; // an escaped dollar
    if (tex.trim() === "") return null;
    if (open === "$" && (/\s$/.test(tex) || /^\d/.test(text.slice(end + 1, end + 2)))) return null;
    return { tex: tex.trim(), source: text.slice(at, end + close.length), display };
  }
  return null;
}
