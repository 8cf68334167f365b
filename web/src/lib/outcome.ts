// Outcomes of tool calls, named alike on every page. Pure.
import { isToolError } from "./mcp";
import type { FlowEvent, ToolCall, TurnStatus } from "./types";

export type CallOutcome =
  /** The tool returned a result. */
  | "answered"
  /** The tool ran and reported an error. */
  | "tool_error"
  /** The call was not made, or the server rejected it. */
  | "refused"
  /** The caller cancelled the call. */
  | "cancelled"
  /** No response: the server or its node stopped, or took too long. */
  | "lost";

const CANCELLED = "T3008";
/** Codes of calls that had no effect. */
const REFUSED = new Set([
  "T1002", "T1009", "T2003", "T2007", "T2008", "T3004", "T3006", "T3007", "T3010", "T3013", "T3014", "T3017", "T3018",
  "T4001", "T4002", "T4201", "T4202", "T4204", "T4211", "T4212", "T5002", "T5007", "T5008", "T7002", "T8001",
]);

export function outcomeOfProblem(code: string): CallOutcome {
  if (code === CANCELLED) return "cancelled";
  return REFUSED.has(code) ? "refused" : "lost";
}

/** The outcome of a turn's call; "running" or "paused" while there is none. */
export function outcomeOf(call: Pick<ToolCall, "result" | "failed" | "problem">, turn: TurnStatus): CallOutcome | "running" | "paused" {
  if (call.problem) return outcomeOfProblem(call.problem.code);
  if (call.result != null) return call.failed ? "tool_error" : "answered";
  if (turn === "routing" || turn === "calling") return "running";
  if (turn === "approval_needed") return "paused";
  return turn === "cancelled" ? "cancelled" : "lost";
}

/** The outcome of the call that a step ends; null for other steps. */
export function outcomeOfStep(step: FlowEvent): CallOutcome | null {
  switch (step.event) {
    case "McpCallRefused":
      return "refused";
    case "McpCallFailed":
      return outcomeOfProblem(step.problem.code);
    case "McpResponseReady":
      return isToolError(step.result) ? "tool_error" : "answered";
    default:
      return null;
  }
}
