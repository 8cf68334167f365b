import { expect, it } from "vitest";
import { callsAddress, filterOf, queryOf } from "./calls";

const NOW = Date.parse("2026-12-22T12:00:00Z");

it("keeps a search in the address of the page", () => {
  const address = callsAddress({ caller: "ada", tool: "shop__delete_order", outcome: "refused", period: "24h" });
  expect(address).toBe("/access/calls?caller=ada&tool=shop__delete_order&outcome=refused&period=24h");
  const filter = filterOf(address.split("?")[1]);
  expect(queryOf(filter, NOW)).toEqual({ caller: "ada", tool: "shop__delete_order", outcome: "refused", since: "2026-12-21T12:00:00.000Z" });
});

it("ignores unknown outcomes, periods and dates", () => {
  expect(queryOf(filterOf("period=dates&from=yesterday"), NOW)).toEqual({});
  expect(queryOf(filterOf("outcome=toString&period=century"), NOW)).toEqual({});
  expect(queryOf(filterOf(undefined), NOW)).toEqual({});
});

it("searches between two moments of the browser's time zone", () => {
  const filter = { ...filterOf(""), period: "dates" as const, from: "2026-12-01T08:00", to: "" };
  expect(queryOf(filter, NOW)).toEqual({ since: new Date("2026-12-01T08:00").toISOString() });
  expect(callsAddress(filter)).toBe("/access/calls?period=dates&from=2026-12-01T08%3A00");
});
