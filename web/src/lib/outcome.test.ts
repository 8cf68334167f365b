import { expect, it } from "vitest";
import { outcomeOf, outcomeOfProblem, outcomeOfStep } from "./outcome";
import type { FlowEvent, Problem } from "./types";

const problem = (code: string) => ({ code }) as Problem;

it.each([
  [{ result: {}, failed: false }, "answered", "answered"],
  [{ result: { isError: true }, failed: true }, "answered", "tool_error"],
  [{ result: null, failed: true, problem: problem("T5007") }, "answered", "refused"],
  [{ result: null, failed: true, problem: problem("T3003") }, "failed", "lost"],
  [{ result: null, failed: true, problem: problem("T3008") }, "failed", "cancelled"],
  [{ result: null, failed: false }, "calling", "running"],
  [{ result: null, failed: false }, "approval_needed", "paused"],
  [{ result: null, failed: false }, "cancelled", "cancelled"],
  [{ result: null, failed: false }, "failed", "lost"],
] as const)("%j of a turn that is %s: %s", (call, turn, outcome) => {
  expect(outcomeOf(call, turn)).toBe(outcome);
});

it("counts an unknown problem as a lost call", () => expect(outcomeOfProblem("T9999")).toBe("lost"));

it("reads the outcome from the steps of a turn", () => {
  const steps = [{ event: "McpCallRefused" }, { event: "McpCallFailed", problem: problem("T3002") }, { event: "McpResponseReady", result: { isError: true } }, { event: "AnswerReady" }];
  expect(steps.map((step) => outcomeOfStep(step as FlowEvent))).toEqual(["refused", "lost", "tool_error", null]);
});
