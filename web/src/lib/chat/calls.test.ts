import { describe, expect, it } from "vitest";
import type { ProposedCall, ToolCall } from "$lib/types";
import { allowableTools, groupedByRemarks, shareOf, summaryOf, withoutBase64, withoutRemarks } from "./calls";

const call = (change: Partial<ToolCall>): ToolCall => ({ server: "time", tool: "now", arguments: {}, result: {}, failed: false, duration_ms: 20, ...change });
const at = (ms: number) => new Date(Date.UTC(2026, 0, 1) + ms).toISOString();

describe("summaryOf", () => {
  it("counts calls that ran at the same time once", () => {
    const calls = [call({ started_at: at(0) }), call({ started_at: at(5), duration_ms: 30 }), call({ server: "git", started_at: at(10) })];
    expect(summaryOf({ calls, status: "answered" })).toEqual({ servers: ["time", "git"], running: [], outcome: "answered", durationMs: 35 });
  });

  it("adds up calls without a start", () => {
    expect(summaryOf({ calls: [call({}), call({})], status: "answered" }).durationMs).toBe(40);
  });

  it("shows running calls and errors", () => {
    const waiting = call({ result: null, duration_ms: null });
    expect(summaryOf({ calls: [waiting], status: "calling" })).toMatchObject({ running: [waiting], durationMs: null });
    expect(summaryOf({ calls: [call({}), waiting], status: "cancelled" }).outcome).toBe("cancelled");
    expect(summaryOf({ calls: [waiting, call({ failed: true })], status: "cancelled" }).outcome).toBe("tool_error");
  });
});

it("tells the share of a call that is done", () => {
  expect(shareOf({ progress: 3, total: 4 })).toBe(0.75);
  expect(shareOf({ progress: 5, total: 4 })).toBe(1);
  expect(shareOf({ progress: 5 })).toBeNull();
  expect(shareOf(undefined)).toBeNull();
});

it("offers to allow only tools whose approval a conversation can replace", () => {
  const proposed = (tool: string, change: Partial<ProposedCall> = {}) => ({ server: "s", tool, needs_approval: true, ...change }) as ProposedCall;
  const calls = [proposed("a"), proposed("a"), proposed("b", { may_repeat: true }), proposed("c", { is_asked_each_time: true }), proposed("d", { needs_approval: false })];
  expect(allowableTools(calls)).toEqual(["s/a"]);
});

it("shows no Base64 of a file", () => {
  const result = { content: [{ type: "resource", resource: { mimeType: "application/pdf", blob: "QUJD" } }, { type: "audio", data: "QUJD" }] };
  expect(JSON.stringify(withoutBase64({ result }))).not.toContain("QUJD");
});

it("moves remarks from the answer to the calls that they announce", () => {
  const calls = [call({ remark: "I will read." }), call({}), call({ remark: "I will draw." })];
  expect(groupedByRemarks(calls).map((group) => group.length)).toEqual([2, 1]);
  expect(withoutRemarks("I will read.\n\nI will draw.\n\nHere it is.", calls)).toBe("Here it is.");
  expect(withoutRemarks("A corrected answer.", calls)).toBe("A corrected answer.");
});
