import { expect, it } from "vitest";
import type { ToolCall } from "$lib/types";
import { citationsOf, citedNumbers, placeOf, withoutHeadingMarks, withoutSourceList } from "./citations";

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

it("knows which numbers a text cites", () => {
  expect([...citedNumbers("Yes [2][4], and no [7, 9]. See [3](https://example.com) of [2024].")]).toEqual([2, 4, 7, 9]);
});

it("calls a place what its document calls it", () => {
  expect(placeOf({ name: "orders.XLSX", page: 1, heading: "May › Paid" })).toBe("sheet May");
  expect(placeOf({ name: "talk.pptx", page: 2, heading: "Plan" })).toBe("slide 2");
  expect(placeOf({ name: "bill.pdf", page: 3 })).toBe("page 3");
  expect(placeOf({ name: "orders.csv" })).toBe("");
});
