// The search for call records, as a form and in the address of the page. Pure.
import { withQuery } from "../api";
import type { CallRecordOutcome, CallRecordQuery } from "../types";

const HOUR_MS = 3_600_000;

export const PERIODS = {
  "": { text: "Any time", ms: null },
  "1h": { text: "Last hour", ms: HOUR_MS },
  "24h": { text: "Last 24 hours", ms: 24 * HOUR_MS },
  "7d": { text: "Last 7 days", ms: 7 * 24 * HOUR_MS },
  "30d": { text: "Last 30 days", ms: 30 * 24 * HOUR_MS },
  dates: { text: "Custom range", ms: null },
} as const;
export type Period = keyof typeof PERIODS;

export const OUTCOMES: Record<CallRecordOutcome, string> = {
  answered: "Answered",
  tool_error: "Tool error",
  refused: "Refused",
  cancelled: "Cancelled",
  lost: "No response",
};

/** The status of a recorded call. A lost call whose node failed has an unknown outcome. */
export function statusOf({ outcome, code }: { outcome: CallRecordOutcome; code?: string | null }): string {
  return code === "T3021" ? "outcome_unknown" : outcome;
}

/** `from` and `to` are values of date and time fields, in the browser's time zone. */
export type CallFilter = { caller: string; server: string; tool: string; outcome: CallRecordOutcome | ""; period: Period; from: string; to: string };

export function filterOf(querystring: string | undefined): CallFilter {
  const query = new URLSearchParams(querystring);
  const text = (name: string) => query.get(name) ?? "";
  const oneOf = <T extends string>(name: string, known: Record<T, unknown>) => (Object.hasOwn(known, text(name)) ? (text(name) as T) : "");
  return {
    caller: text("caller"),
    server: text("server"),
    tool: text("tool"),
    outcome: oneOf("outcome", OUTCOMES),
    period: oneOf("period", PERIODS),
    from: text("from"),
    to: text("to"),
  };
}

/** The page with the calls that match. */
export function callsAddress(filter: Partial<CallFilter>): string {
  const { from, to, ...others } = filter;
  return withQuery("/access/calls", filter.period === "dates" ? filter : others);
}

export function queryOf(filter: CallFilter, now: number): CallRecordQuery {
  const { caller, server, tool, outcome, period, from, to } = filter;
  const { ms } = PERIODS[period];
  const moment = (value: string) => (period === "dates" && !Number.isNaN(Date.parse(value)) ? new Date(value).toISOString() : undefined);
  const since = ms === null ? moment(from) : new Date(now - ms).toISOString();
  const until = moment(to);
  return {
    ...(caller.trim() && { caller: caller.trim() }),
    ...(server.trim() && { server: server.trim() }),
    ...(tool.trim() && { tool: tool.trim() }),
    ...(outcome && { outcome }),
    ...(since && { since }),
    ...(until && { until }),
  };
}
