// What the chat shows of the calls of a turn. Pure.
import { count, plural, size } from "$lib/format";
import { contentOf, isObject } from "$lib/mcp";
import { type CallOutcome, outcomeOf } from "$lib/outcome";
import { show } from "$lib/result/shape";
import type { AllowedTool, CallProgress, ProposedCall, ToolCall, Turn } from "$lib/types";
import { visibleText } from "$lib/visible-text";

export type CallSummary = {
  servers: string[];
  running: ToolCall[];
  /** What went wrong, the worst first; "answered" if nothing did. */
  outcome: CallOutcome | "paused";
  /** From the start of the first call to the end of the last. */
  durationMs: number | null;
};

const WORST_FIRST = ["lost", "tool_error", "refused", "cancelled", "paused"] as const;
const BUILT_IN = "troupe";
const PREVIEW_CHARS_MAX = 200;

export function summaryOf(turn: Pick<Turn, "calls" | "status">): CallSummary {
  const outcomes = turn.calls.map((call) => outcomeOf(call, turn.status));
  return {
    servers: [...new Set(turn.calls.map((call) => call.server))],
    running: turn.calls.filter((_, index) => outcomes[index] === "running"),
    outcome: WORST_FIRST.find((outcome) => outcomes.includes(outcome)) ?? "answered",
    durationMs: durationOf(turn.calls),
  };
}

function durationOf(calls: ToolCall[]): number | null {
  const ended = calls.filter((call) => call.duration_ms !== null);
  if (ended.length === 0) return null;
  const spans = ended.map((call) => [Date.parse(call.started_at ?? ""), call.duration_ms ?? 0] as const);
  const first = Math.min(...spans.map(([start]) => start));
  // Turns of earlier releases do not say when their calls began.
  if (Number.isNaN(first)) return spans.reduce((sum, [, duration]) => sum + duration, 0);
  return Math.max(...spans.map(([start, duration]) => start + duration)) - first;
}

/** How much of a call is done, 0 to 1; nothing if the server does not say. */
export function shareOf(progress: CallProgress | null | undefined): number | null {
  if (!progress?.total || progress.total <= 0) return null;
  return Math.min(1, Math.max(0, progress.progress / progress.total));
}

/** The calls that may have changed something. Calls that wait behind a paused script have not begun. */
export function changesOf(turn: Pick<Turn, "calls" | "status">): ToolCall[] {
  return turn.calls.filter((call) => call.may_change && outcomeOf(call, turn.status) !== "paused");
}

/** Such as "send_mail on mail, add_note on crm (200 calls)". */
export function countsOf(calls: Pick<ToolCall, "server" | "tool">[]): string {
  const counts = new Map<string, number>();
  for (const { server, tool } of calls) {
    const name = `${tool} on ${server}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return [...counts].map(([name, calls]) => (calls > 1 ? `${name} (${count(calls)} calls)` : name)).join(", ");
}

/** The tools, as `SERVER/TOOL`, that can be allowed for the conversation in place of these approvals. */
export function allowableTools(calls: ProposedCall[]): string[] {
  const nameOf = ({ server, tool }: ProposedCall) => `${server}/${tool}`;
  const excluded = new Set(calls.filter((call) => call.is_asked_each_time || call.may_repeat).map(nameOf));
  return [...new Set(calls.filter((call) => call.needs_approval).map(nameOf))].filter((name) => !excluded.has(name));
}

/** The tools among these that have no annotations, and so can be allowed for all conversations. */
export function allowableForGood(calls: ProposedCall[]): AllowedTool[] {
  return allowableTools(calls).flatMap((name) => {
    const call = calls.find(({ server, tool }) => `${server}/${tool}` === name);
    return call?.tool_digest ? [{ server: call.server, tool: call.tool, tool_digest: call.tool_digest }] : [];
  });
}

function builtInArgument(call: ToolCall, tool: string, name: string): unknown {
  return call.server === BUILT_IN && call.tool === tool && isObject(call.arguments) ? call.arguments[name] : undefined;
}

/** The code, if the call runs a script. */
export function codeOf(call: ToolCall): string | null {
  const code = builtInArgument(call, "run_script", "code");
  return typeof code === "string" ? code : null;
}

/** Such as "waits 30 seconds", if the call only waits. */
export function waitOf(call: ToolCall): string | null {
  const seconds = builtInArgument(call, "wait", "seconds");
  return typeof seconds === "number" ? `waits ${plural(seconds, "second")}` : null;
}

/** The beginning of the arguments, which tells calls of one tool apart. */
export function previewOf(call: ToolCall): string {
  if (codeOf(call) !== null || !isObject(call.arguments)) return "";
  return waitOf(call) ?? visibleText(Object.values(call.arguments).map(show).join(", ").slice(0, PREVIEW_CHARS_MAX));
}

/** The result with a short text in place of each file. A picture stays if it is not among the files of the call. */
export function withoutBase64({ result, files }: Pick<ToolCall, "result" | "files">): unknown {
  if (!isObject(result) || !Array.isArray(result.content)) return result;
  const parts = contentOf(result);
  const content = result.content.map((part: unknown, index) => {
    const file = isObject(part) && isObject(part.resource) ? part.resource : part;
    if (!isObject(file) || (parts[index]?.kind === "image" && !files?.length)) return part;
    const data = file.data ?? file.blob;
    return typeof data === "string" ? { type: "text", text: `File: ${file.mimeType ?? "unknown type"}, ${size(Math.floor(data.length * 0.75))}` } : part;
  });
  return { ...result, content };
}

/** The calls of a turn in groups, each of which begins at a remark of the model. */
export function groupedByRemarks(calls: ToolCall[]): ToolCall[][] {
  const groups: ToolCall[][] = [];
  for (const call of calls) {
    if (call.remark || groups.length === 0) groups.push([]);
    groups.at(-1)?.push(call);
  }
  return groups;
}

/** An answer without the remarks that stand with its calls. */
export function withoutRemarks(answer: string, calls: ToolCall[]): string {
  let rest = answer;
  for (const { remark } of calls) {
    if (remark && rest.trimStart().startsWith(remark)) rest = rest.trimStart().slice(remark.length).trimStart();
  }
  return rest;
}
