import { existsSync } from "node:fs";
import { expect, test } from "vitest";
import { errorHref, helpHref, PAGE_OF_ROUTE } from "./addresses";
import { chaptersOf, render, sectionsOf } from "./pages";
import { search } from "./search";

test("routes lead to pages that exist", () => {
  const missing = Object.values(PAGE_OF_ROUTE).filter((page) => !existsSync(new URL(`../../../../docs/${page}.md`, import.meta.url)));
  expect(missing).toEqual([]);
});

test("a route leads to its own page, or to the contents", () => {
  expect(["/registry/servers/time", "/registry/virtual/desk", "/chats"].map(helpHref)).toEqual(["#/manual/servers", "#/manual/virtual-servers", "#/manual"]);
  expect(errorHref("T2003")).toBe("#/manual/reference/errors?heading=t2003");
});

test("headings have the anchors of GitHub", () => {
  const source = "# Keys, roles & more\n## `run_script`\n```sh\n# no heading\n```\n## troupe server add\n## Größe\n## Größe";
  expect(sectionsOf(source).map(({ anchor }) => anchor)).toEqual(["keys-roles--more", "run_script", "troupe-server-add", "größe", "größe-1"]);
});

test.each([
  ["rules", "[a](reference/tools.md#run_script)", '<a href="#/manual/reference/tools?heading=run_script">a</a>'],
  ["reference/tools", "[a](../README.md)", '<a href="#/manual">a</a>'],
  ["reference/tools", "[a](#b)", '<a href="#/manual/reference/tools?heading=b">a</a>'],
  ["reference/tools", "![a](../images/b.svg)", '<img src="manual/images/b.svg" alt="a">'],
  ["upgrade", "[a](../CHANGELOG.md#07)", '<a href="#/manual/CHANGELOG?heading=07">a</a>'],
  ["CHANGELOG", "[a](docs/rules.md)", '<a href="#/manual/rules">a</a>'],
  ["rules", "[a](https://example.com/b.md)", '<a href="https://example.com/b.md" rel="noreferrer">a</a>'],
  ["rules", "[a](../deploy/b.md)", '<code title="deploy/b.md in the source code of Troupe">a</code>'],
  ["rules", "a<!-- b --> <NAME> `<!-- c -->`", "a &lt;NAME&gt; <code>&lt;!-- c --&gt;</code>"],
])("in %s, %s is rendered", (page, source, html) => {
  expect(render(page, source).html).toBe(`<p>${html}</p>\n`);
});

test("a code block has colours, and only a file name as its caption", () => {
  expect(render("setup", "```toml team.toml\na = 1\n```").html).toMatch(/<figcaption>team.toml<.*hljs-attr/);
  expect(render("setup", "<!-- needs -->\n```sh needs=root\nls\n```").html).not.toContain("needs");
});

test("the contents name chapters and their pages", () => {
  const contents = "# Manual\n\n[a](a.md)\n\n## Look up\n\n- [Errors](reference/errors.md): see [b](b.md)\n";
  expect(chaptersOf(contents)).toEqual([{ heading: "Look up", pages: [{ page: "reference/errors", title: "Errors" }] }]);
  expect(chaptersOf("## Look up\n- [Changelog](../CHANGELOG.md)")[0]?.pages).toEqual([{ page: "CHANGELOG", title: "Changelog" }]);
});

const PAGES = [
  { page: "reference/all", title: "All", sections: sectionsOf("# All\n## edge\n`listen`\n## T2003\nNo key.\n## troupe key\nTakes `--ca-file`.") },
  { page: "servers", title: "Servers", sections: sectionsOf("# Add servers\nA key, or T2003. <!-- hidden -->\n## Send a key\n```sh\nadd --CA-file x\n```") },
];

test.each([
  ["key", ["Servers › Send a key", "All › troupe key", "Servers", "All › T2003"]],
  ["t2003", ["All › T2003", "Servers"]],
  ["--ca-file", ["Servers › Send a key", "All › troupe key"]],
  ["edge.listen", ["All › edge"]],
  ["hidden", []],
  [" . ", []],
])("a search for %s finds its sections in order", (typed, titles) => {
  expect(search(PAGES, typed).map(({ title }) => title)).toEqual(titles);
});

test("a hit has an address and a snippet", () => {
  expect(search(PAGES, "--ca-file")[0]).toMatchObject({ href: "#/manual/servers?heading=send-a-key", snippet: ["add ", "--CA-file", " x\n "] });
});
