import MarkdownIt from "markdown-it";
import { expect, it, vi } from "vitest";
import { Blocks } from "./blocks";
import { formulas } from "./formulas";

function parser() {
  const markdown = new MarkdownIt({ breaks: true, linkify: true });
  formulas(markdown, (tex) => `<math>${tex}</math>`);
  return markdown;
}

const AROUND = "One\n\nTwo\n\nThree\n\n";

it.each([
  ["lists", "1. a\n\n2. b\n\n   c\n\n- d\n  - e\n\nf\n#g\n# h"],
  ["tables and headings", "a\nb|c\n-|-\n1|2\n\nd\ne|f\n-|-x\n\ng\n===\nh\n---"],
  ["code", "```js\na\n\nb\n\nc\n\nd\n```\n\n    e\n\n    f\n\n> g\nh"],
  ["formulas with blank lines", "a\n$$\nb\n\nc\n\nd\n\ne\n$$\n\n\\[f\n\ng\n\nh\n\ni\\] j"],
  ["a link that is defined later", "[a]\n\nb\n\nc\n\nd\n\n[a]: https://example.org\n\ne\n\nf\n\ng\n\n[a]"],
  ["other line ends", "a\r\n\r\nb\r\rc\r\n\r\n- d\r\n- e\r\n\r\nf"],
])("draws each beginning of a growing text as it draws that text alone: %s", (_, middle) => {
  const markdown = parser();
  const text = `${AROUND}${middle}\n\n${AROUND}`;
  for (const step of [1, 2, 3, 7, 20]) {
    const blocks = new Blocks(markdown, (all) => all);
    for (let end = 0; end <= text.length; end += step) expect(blocks.render(text.slice(0, end)).join("")).toBe(markdown.render(text.slice(0, end)));
  }
});

it("returns only sanitized blocks, also of a text that replaces the earlier one", () => {
  const blocks = new Blocks(parser(), (all) => all.map((html) => `safe ${html.trim()}`));
  blocks.render(AROUND);
  expect(blocks.render("Four\n\nTwo")).toEqual(["safe <p>Four</p>", "safe <p>Two</p>"]);
});

it("draws all blocks again in another environment", () => {
  const markdown = parser();
  markdown.renderer.rules.paragraph_open = (_, __, ___, environment) => `<p>${environment?.sources} `;
  const blocks = new Blocks(markdown, (all) => all.map((html) => html.trim()));
  blocks.render(AROUND, { sources: 1 });
  expect(blocks.render(AROUND, { sources: 2 })).toEqual(["<p>2 One</p>", "<p>2 Two</p>", "<p>2 Three</p>"]);
});

it("parses and sanitizes as much for the last paragraph of a long answer as for the tenth", () => {
  const markdown = parser();
  const parse = vi.spyOn(markdown, "parse");
  const sanitize = vi.fn((all: string[]) => all);
  const blocks = new Blocks(markdown, sanitize);
  const paragraph = "A line of the report has **some** words.\n\n";
  for (let count = 1; count <= 400; count++) blocks.render(paragraph.repeat(count));
  expect(new Set(parse.mock.calls.slice(9).map(([text]) => text.length))).toEqual(new Set([3 * paragraph.length]));
  expect(sanitize.mock.calls.map(([all]) => all.length)).toEqual(Array(400).fill(1));
});
