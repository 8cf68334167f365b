// The history of calls as lines of charts. Pure.
import type { CallHistory } from "$lib/types";

/** A shorter part of the current step gives no useful rate. */
const ELAPSED_MS_MIN = 4_000;

export function withoutResult({ failed, refused, cancelled = 0 }: CallHistory["total"]): number {
  return failed + refused + cancelled;
}

/** A point for each step since the cluster's first call. Without calls, the rate is zero, and the other values are unknown. */
export function pointsOf({ since, until, step_s, steps, first_call_at }: Pick<CallHistory, "since" | "until" | "step_s" | "steps" | "first_call_at">) {
  const byTime = new Map(steps.map((step) => [Date.parse(step.at), step]));
  const [stepMs, end, first] = [step_s * 1000, Date.parse(until), first_call_at ? Date.parse(first_call_at) : Infinity];
  const points = [];
  for (let at = Date.parse(since); at + ELAPSED_MS_MIN <= end; at += stepMs) {
    if (at + stepMs <= first) continue;
    const step = byTime.get(at);
    const perMinute = ((step?.calls ?? 0) * 60_000) / Math.min(stepMs, end - at);
    points.push({ at, perMinute, withoutResult: step ? withoutResult(step) / step.calls : null, p50: step?.p50_ms ?? null, p95: step?.p95_ms ?? null });
  }
  return points;
}
