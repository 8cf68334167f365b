// The list of calls: its outcomes, its periods and its address. Pure.
import { type Query, withQuery } from "../api";
import type { CallRecordOutcome, CallRecordPage, CallRecordQuery } from "../types";

const MONTH_MS = 30 * 86_400_000;

/** Periods beyond the history, in which administrators and auditors can search the records. */
export const LONG_PERIODS = { "30d": "Last 30 d", all: "Any time", dates: "Custom range" };

export const OUTCOMES: Record<CallRecordOutcome, string> = {
  answered: "Answered",
  tool_error: "Tool error",
  refused: "Refused",
  cancelled: "Cancelled",
  lost: "Lost",
};

export const WITHOUT_RESULT = Object.keys(OUTCOMES).filter((outcome) => outcome !== "answered");

/** The newest calls of several pages. Refusals come last: one client past its limit would otherwise hide a server's errors. */
export function mergedFailures(pages: CallRecordPage[], limit: number): CallRecordPage {
  const items = pages.flatMap((page) => page.items);
  items.sort((a, b) => Number(a.outcome === "refused") - Number(b.outcome === "refused") || (a.id < b.id ? 1 : -1));
  return { items: items.slice(0, limit), unanswered: [...new Set(pages.flatMap((page) => page.unanswered ?? []))] };
}

/** The status of a recorded call. A lost call whose node failed has an unknown outcome. */
export function statusOf({ outcome, code }: { outcome: CallRecordOutcome; code?: string | null }): string {
  return code === "T3021" ? "outcome_unknown" : outcome;
}

/** The list of the calls that match; at any time, unless the search has a period. */
export function callsAddress(search: Query): string {
  return withQuery("/console/calls", { ...search, period: search.period || "all" });
}

/** Where an address of the former list of traces leads. It was searched by title or correlation ID. */
export function tracesAddress({ search = "", failed, node }: Record<string, string>): string {
  if (/^[0-9a-f]{32}$/.test(search)) return `/console/traces/${search}`;
  return withQuery("/console/calls", { node, tool: search && `*${search}*`, view: failed && "errors" });
}

/** The start and end of a long period. `from` and `to` are values of date and time fields, in the browser's time zone. */
export function rangeOf(period: string, from: string, to: string, now: number): CallRecordQuery {
  const moment = (value: string) => (period === "dates" && !Number.isNaN(Date.parse(value)) ? new Date(value).toISOString() : undefined);
  return { since: period === "30d" ? new Date(now - MONTH_MS).toISOString() : moment(from), until: moment(to) };
}

/** Whether one of the names fits a condition, in which `*` stands for any characters. */
export function fits(wanted: string | undefined, ...names: (string | null | undefined)[]): boolean {
  const pattern = new RegExp(`^${(wanted || "*").replace(/[^\w*]/g, "\\$&").replaceAll("*", ".*")}$`);
  return names.some((name) => pattern.test(name ?? ""));
}
