// Tool calls that require approval, on the page of approvals and in the chat. Pure.
import { approversText } from "../access/rules";
import type { CallApproval, ToolCall, Turn } from "../types";

/** The error code of a call that was not approved in time. */
const APPROVAL_REQUIRED = "T4201";

/** Whether the signed-in person can approve or reject the call. */
export function canDecide(approval: CallApproval): boolean {
  return approval.state === "pending" && approval.can_decide === true;
}

/** Whether the call is made by the user or key of this name. */
export function isOwn({ caller, user }: CallApproval, name: string | undefined): boolean {
  return name !== undefined && (caller === name || user === name);
}

/** The user, and the key if it has another name: "ada with laptop". */
export function callerText({ caller, user }: CallApproval): string {
  return user === undefined || user === caller ? caller : `${user} with ${caller}`;
}

/** Who has approved a pending call, and whose approval is missing: "Approved by lead. Waiting for user:cfo." */
export function progressText({ requirements = [] }: CallApproval): string {
  const given = new Set(requirements.flatMap(({ approved_by }) => approved_by ?? []));
  const missing = new Set(requirements.filter(({ approved_by }) => approved_by === undefined).map((required) => approversText(required, " or ")));
  const sentence = (start: string, names: Set<string>, separator: string) => (names.size > 0 ? [`${start} ${[...names].join(separator)}.`] : []);
  return [...sentence("Approved by", given, ", "), ...sentence("Waiting for", missing, ", and ")].join(" ");
}

/**
 * The requests that a page shows for a decision. Each keeps its place after the decision: otherwise the next request would move below the
 * pointer, and a click could approve the wrong call.
 */
export function keepPlaces(shown: readonly CallApproval[], current: readonly CallApproval[]): CallApproval[] {
  const latest = new Map(current.map((approval) => [approval.id, approval]));
  const kept = shown.map((approval) => latest.get(approval.id) ?? approval);
  const known = new Set(shown.map(({ id }) => id));
  return [...kept, ...current.filter((approval) => canDecide(approval) && !known.has(approval.id))];
}

/** A call of the chat that requires approval. The approval is missing once it has expired or was used. */
export type HeldCall = { call: ToolCall; approval?: CallApproval };

/** The calls of a turn that wait for approval, or were not approved in time. */
export function heldCalls(turn: Turn, approvals: readonly CallApproval[]): HeldCall[] {
  return turn.calls.flatMap((call): HeldCall[] => {
    if (call.problem?.code === APPROVAL_REQUIRED) {
      const id = call.problem.requires?.kind === "approval" ? call.problem.requires.id : undefined;
      return [{ call, approval: approvals.find((approval) => approval.id === id) }];
    }
    const isRunning = call.result == null && !call.failed;
    const isOfCall = ({ state, server, tool }: CallApproval) => state === "pending" && server === call.server && tool === call.tool;
    const approval = isRunning ? approvals.find(isOfCall) : undefined;
    return approval ? [{ call, approval }] : [];
  });
}
