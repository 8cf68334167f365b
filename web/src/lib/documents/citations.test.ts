import { expect, it } from "vitest";
import type { ToolCall } from "$lib/types";
import { citationsOf, withoutHeadingMarks, withoutSourceList } from "./citations";

const call = (result: unknown): ToolCall => ({ server: "troupe", tool: "search_documents", arguments: {}, result, failed: false, duration_ms: 1 });
const passage = { document_id: "D", number: 4, start: 0, end: 3, text: "Yes", name: "a.pdf", score: 1 };

it("gathers the passages of all calls in their order", () => {
  const calls = [call({ structuredContent: { passages: [passage] } }), call({ structuredContent: { passages: [{ ...passage, number: 5 }] } })];
  expect(citationsOf({ calls }).map(({ number }) => number)).toEqual([4, 5]);
});

it("is not led astray by what other servers call passages", () => {
  const results = [null, "text", { structuredContent: { passages: "three" } }, { structuredContent: { passages: [null, { text: 5 }] } }];
  expect(citationsOf({ calls: results.map(call) })).toEqual([]);
});

it("only lines that name a source and marks of headings are left out", () => {
  const sources = [{ name: "my_lease.md" }];
  expect(withoutSourceList("900 euros [1]\n\n[1] my\\_lease.md › Rent", sources)).toBe("900 euros [1]");
  expect(withoutSourceList("Yes.\n\n[1] says 900 euros", sources)).toContain("900");
  expect(withoutHeadingMarks("## Rent\n#4 is due\n```\n# note\n```")).toBe("Rent\n#4 is due\n```\n# note\n```");
});
