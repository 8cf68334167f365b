import { expect, it } from "vitest";
import type { CallRecord } from "../types";
import { callsAddress, fits, mergedFailures, rangeOf, tracesAddress } from "./calls";

const NOW = Date.parse("2026-12-31T12:00:00Z");

it("keeps a search in the address of the page", () => {
  expect(callsAddress({ caller: "ada", tool: "shop__delete_order", period: "24h" })).toBe("/console/calls?caller=ada&tool=shop__delete_order&period=24h");
  expect(callsAddress({ caller: "ada" })).toBe("/console/calls?caller=ada&period=all");
});

it("leads from the former list of traces to the calls", () => {
  expect(tracesAddress({ view: "traces", node: "n", failed: "true" })).toBe("/console/calls?node=n&view=errors");
  expect(tracesAddress({ search: "a".repeat(32) })).toBe(`/console/traces/${"a".repeat(32)}`);
});

it("searches between two moments of the browser's time zone, and ignores invalid ones", () => {
  expect(rangeOf("dates", "2026-12-01T08:00", "yesterday", NOW)).toEqual({ since: new Date("2026-12-01T08:00").toISOString() });
  expect(rangeOf("30d", "", "", NOW)).toEqual({ since: "2026-12-01T12:00:00.000Z" });
  expect(rangeOf("all", "2026-12-01T08:00", "", NOW)).toEqual({});
});

it("matches names as the node does", () => {
  expect([fits("", undefined), fits("get-*", "get-sum"), fits("a.b", "axb"), fits("shop__a", "a", "shop__a")]).toEqual([true, true, false, true]);
});

it("lists the errors of a server before newer refusals", () => {
  const page = (outcome: string, ...ids: string[]) => ({ items: ids.map((id) => ({ id, outcome }) as CallRecord), unanswered: ["beta"] });
  const { items, unanswered } = mergedFailures([page("tool_error", "3", "1"), page("refused", "9", "8"), page("lost", "2")], 4);
  expect([items.map(({ id }) => id), unanswered]).toEqual([["3", "2", "1", "9"], ["beta"]]);
});
