// A page of the manual, from Markdown to HTML and to sections of plain text. Pure.
import MarkdownIt, { type Token } from "markdown-it";
import { highlight } from "../chat/highlight";
import { codeAndTables } from "../prose";
import { CHANGELOG, manualHref } from "./addresses";

/** A heading with the text up to the next heading. */
export type Section = { level: number; heading: string; anchor: string; text: string };
export type Chapter = { heading: string; pages: { page: string; title: string }[] };

/** Keeps the IDs of headings apart from those of the UI. */
export const ID_PREFIX = "manual-";

// HTML is recognised only to hide comments. Other HTML is shown as text, so the result needs no sanitising.
const markdown = new MarkdownIt({ html: true });
const { escapeHtml } = markdown.utils;
const rules = markdown.renderer.rules;
const withoutComments = (html: string) => html.replace(/<!--.*?-->/gs, "");
rules.html_block = rules.html_inline = (tokens, index) => escapeHtml(withoutComments(tokens[index]!.content));

codeAndTables(markdown, highlight);
const codeBlock = rules.fence!;
rules.fence = (tokens, index, ...rest) => {
  const marks = tokens[index]!.info.split(/\s+/);
  const caption = marks.includes("output") ? "Output" : marks.find((mark) => mark.includes("."));
  const block = codeBlock(tokens, index, ...rest);
  return caption ? `<figure><figcaption>${escapeHtml(caption)}</figcaption>${block}</figure>` : block;
};

export function render(page: string, source: string): { html: string; sections: Section[] } {
  const tokens = markdown.parse(source, {});
  const sections = divide(tokens);
  for (const { children } of tokens) resolveLinks(page, children ?? []);
  return { html: markdown.renderer.render(tokens, markdown.options, {}), sections };
}

export function sectionsOf(source: string): Section[] {
  return divide(markdown.parse(source, {}));
}

/** Reads the contents: `##` headings, each with a list of `- [Title](page.md): phrase`. */
export function chaptersOf(contents: string): Chapter[] {
  const chapters = contents.split(/^## /m).slice(1);
  return chapters.map((chapter) => ({
    heading: chapter.split("\n")[0]!,
    pages: [...chapter.matchAll(/^- \[(.+?)\]\((?:\.\.\/)?([\w/-]+)\.md\)/gm)].map(([, title, page]) => ({ page: page!, title: title!.replaceAll("`", "") })),
  }));
}

/** Divides a page at its headings, and gives each heading the anchor that it has on GitHub. */
function divide(tokens: Token[]): Section[] {
  const sections: Section[] = [];
  const taken = new Set<string>();
  for (const [index, token] of tokens.entries()) {
    if (token.type === "heading_open") {
      const heading = plainText(tokens[index + 1]!);
      const name = heading.toLowerCase().replace(/[^\p{L}\p{N}_ -]/gu, "").replaceAll(" ", "-");
      let anchor = name;
      for (let count = 1; taken.has(anchor); count++) anchor = `${name}-${count}`;
      taken.add(anchor);
      token.attrSet("id", ID_PREFIX + anchor);
      token.attrSet("tabindex", "-1");
      sections.push({ level: token.markup.length, heading, anchor, text: "" });
    } else if (token.content && sections.length > 0 && tokens[index - 1]?.type !== "heading_open") {
      sections.at(-1)!.text += `${plainText(token)} `;
    }
  }
  return sections;
}

function plainText(token: Token): string {
  if (token.children) return token.children.map(plainText).join("");
  if (token.type.startsWith("html_")) return withoutComments(token.content);
  return token.type.endsWith("break") ? " " : token.content;
}

/** Points the links and images of one paragraph at the UI and the node. */
function resolveLinks(page: string, tokens: Token[]): void {
  for (const [index, token] of tokens.entries()) {
    if (token.type !== "link_open" && token.type !== "image") continue;
    const attribute = token.type === "image" ? "src" : "href";
    const target = String(token.attrGet(attribute));
    if (/^(\w+:|\/\/)/.test(target)) {
      token.attrSet("rel", "noreferrer");
      continue;
    }
    const { pathname, hash } = new URL(target, page === CHANGELOG ? `file:///${page}.md` : `file:///docs/${page}.md`);
    const file = pathname === `/${CHANGELOG}.md` ? `${CHANGELOG}.md` : /^\/docs\/(.*)/.exec(pathname)?.[1];
    if (file !== undefined) {
      token.attrSet(attribute, file.endsWith(".md") ? manualHref(file.slice(0, -".md".length), hash.slice(1)) : `manual/${file}`);
    } else if (token.type === "link_open") {
      // The node does not serve the rest of the repository.
      const close = tokens.find(({ type }, at) => at > index && type === "link_close")!;
      token.attrs = [["title", `${pathname.slice(1)} in the source code of Troupe`]];
      token.tag = close.tag = "code";
    }
  }
}
