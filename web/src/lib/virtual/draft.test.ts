import { describe, expect, it } from "vitest";
import type { VirtualDefinition } from "../types";
import { type Draft, argumentsOf, chosen, definitionOf, draftOf, emptyDraft, issuesOfDraft, moved, usedAs } from "./draft";

const schema = {
  type: "object",
  properties: { queue: { type: "string" }, text: { type: "string" }, debug: { type: "boolean" }, level: { type: "integer", maximum: 3 } },
  required: ["queue", "text"],
};
const own = { title: null, description: "", schema };
const full: VirtualDefinition = {
  title: "Desk",
  description: "What the help desk may use",
  items: [
    { server: "tickets", name: "create_ticket", as: "report", fixed: { queue: "desk" }, hidden: ["debug"], timeout_ms: 20_000 },
    { kind: "resource_template", server: "docs", name: "docs://{page}" },
  ],
};

function known(draft: Draft): Draft {
  return { ...draft, items: draft.items.map((item) => ({ ...item, own })) };
}
const texts = (draft: Draft) => issuesOfDraft(draft).map((issue) => `${issue.at}: ${issue.text}`);

describe("a virtual server as a form", () => {
  it("comes back as it was", () => {
    const draft = draftOf("desk", full);
    expect(definitionOf(draft)).toEqual(full);
    expect(definitionOf(known(draft))).toEqual(full);
    expect(texts(known(draft))).toEqual([]);
  });

  it("shows the server's arguments, and those that only the definition speaks of", () => {
    const [item] = known(draftOf("desk", { items: [{ server: "t", name: "x", fixed: { level: 2 }, hidden: ["gone"] }] })).items;
    const rows = argumentsOf(item!).map(({ name, use, required, known }) => [name, use, required, known]);
    expect(rows).toEqual([
      ["queue", "open", true, true],
      ["text", "open", true, true],
      ["debug", "open", false, true],
      ["level", "fixed", false, true],
      ["gone", "hidden", false, false],
    ]);
  });

  it("rejects hidden required arguments and fixed values that do not match the schema", () => {
    const draft = known(draftOf("desk", { items: [{ server: "t", name: "x", fixed: { level: 9 }, hidden: ["queue"] }] }));
    expect(texts(draft)).toEqual([
      "/queue: required by the server: enter a fixed value, or let clients set the argument",
      "/level: must be at most 3",
    ]);
    const [item] = draft.items;
    const queue = argumentsOf(item!).find(({ name }) => name === "queue")!;
    item!.settings = { queue: usedAs(queue, "fixed") };
    expect(texts(draft)).toEqual(["/queue: a fixed argument needs a value"]);
    item!.settings = { queue: { use: "fixed", value: "desk" } };
    expect(texts(draft)).toEqual([]);
  });

  it("requires a unique name, at least one item, and unique item names", () => {
    expect(texts(emptyDraft())).toEqual(["name: Use at most 63 lower-case letters, digits, dots, underscores and hyphens. Begin with a letter or digit.", "items: add at least one tool, resource or prompt"]);
    const twice = draftOf("desk", { items: [{ server: "a", name: "x" }, { server: "b", name: "x" }, { kind: "prompt", server: "a", name: "x" }] });
    expect(texts(twice)).toEqual(["as: another tool is also named x: rename one of the two"]);
    expect(texts(draftOf("desk", { items: [{ server: "a", name: "x", as: "a b", timeout_ms: 0 }] }))).toHaveLength(2);
  });

  it("gives added items unused names", () => {
    let draft = emptyDraft();
    for (const server of ["a", "b", "b"]) draft = { ...draft, items: [...draft.items, chosen(draft, "tool", server, "x", own)] };
    expect(draft.items.map((item) => item.as)).toEqual(["", "b_x", "b_x_2"]);
    expect(moved(draft.items, 2, -1).map((item) => item.as)).toEqual(["", "b_x_2", "b_x"]);
    expect(moved(draft.items, 0, -1)).toBe(draft.items);
  });
});

describe("whole servers", () => {
  it("keep their kinds when the definition is saved again", () => {
    const definition: VirtualDefinition = { items: [{ server: "tickets", name: "*" }, { kind: "tool", server: "wiki", name: "*" }] };
    const draft = draftOf("desk", definition);
    expect(definitionOf(draft)).toEqual(definition);
    expect(issuesOfDraft(draft)).toEqual([]);
  });
});
