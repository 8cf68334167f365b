import { expect, it } from "vitest";
import type { CallApproval, ToolCall, Turn } from "../types";
import { callerText, heldCalls, isOwn, keepPlaces, progressText } from "./requests";

const ID = "01KD2M5QW8N3T7VYB4XZC9RFHE";
const request = (id: string, change: Partial<CallApproval> = {}): CallApproval => ({
  id,
  state: "pending",
  caller: "laptop",
  user: "ada",
  server: "shop",
  tool: "refund",
  arguments: {},
  rule: "rule",
  asked_at: "2026-12-22T12:00:00Z",
  expires_at: "2026-12-23T12:00:00Z",
  can_decide: true,
  ...change,
});

it("says who has approved and who is missing", () => {
  const requirements = [
    { rule: "a", approvers: ["user:lead"], approved_by: "lead" },
    { rule: "b", approvers: ["group:leads"], approved_by: "lead" },
    { rule: "c", approvers: ["user:cfo", "group:board"] },
    { rule: "d", approvers: ["caller"], in_person: true },
  ];
  expect(progressText(request("a", { requirements }))).toBe("Approved by lead. Waiting for user:cfo or group:board, and the caller (in person).");
  expect(progressText(request("a"))).toBe("");
});

it("names the user and the key", () => {
  expect(callerText(request("a"))).toBe("ada with laptop");
  expect(callerText(request("a", { user: undefined }))).toBe("laptop");
  expect(isOwn(request("a"), "ada")).toBe(true);
  expect(isOwn(request("a", { user: undefined }), undefined)).toBe(false);
});

it("keeps decided requests in their places", () => {
  const first = keepPlaces([], [request("a"), request("b"), request("c", { can_decide: false })]);
  expect(first.map(({ id }) => id)).toEqual(["a", "b"]);
  // The call of the first request was made, and another call requires approval.
  const next = keepPlaces(first, [request("b", { state: "rejected" }), request("d")]);
  expect(next.map(({ id, state }) => `${id} ${state}`)).toEqual(["a pending", "b rejected", "d pending"]);
});

it("finds the approvals of calls in the chat", () => {
  const call = (change: object) => ({ server: "shop", tool: "refund", arguments: {}, result: null, failed: false, duration_ms: null, ...change }) as ToolCall;
  const late = call({ failed: true, problem: { code: "T4201", requires: { kind: "approval", id: ID } } });
  const turn = { calls: [call({}), call({ result: {} }), late, call({ tool: "list" })] } as unknown as Turn;
  const waiting = request("a");
  const approved = request(ID, { state: "approved" });
  expect(heldCalls(turn, [approved, waiting]).map(({ approval }) => approval)).toEqual([waiting, approved]);
  expect(heldCalls(turn, [])).toEqual([{ call: late, approval: undefined }]);
});
