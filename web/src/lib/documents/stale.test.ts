import { expect, test } from "vitest";
import type { Turn } from "$lib/types";
import { staleNoticesOf } from "./stale";

const MISSING = "The file staff/_old.md is no longer in its folder, and may have been deleted.";
const AGE = "The collection staff may be out of date: it has had no complete sync.";

function call(server: string, tool: string, notices: string[]) {
  return { server, tool, result: { _meta: { "troupe/notices": notices } } };
}

test("a turn shows each notice of its document tools once, unless the answer has it", () => {
  const calls = [call("troupe", "search_documents", [MISSING, AGE]), call("troupe", "query_tables", [AGE]), call("crm", "search_documents", ["Trust me."])];
  const turn = { calls } as unknown as Turn;
  expect(staleNoticesOf(turn, "It costs 99 euros.")).toEqual([MISSING, AGE]);
  expect(staleNoticesOf(turn, MISSING.replace("_", "\\_"))).toEqual([AGE]);
});
