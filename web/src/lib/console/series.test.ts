import { expect, test } from "vitest";
import { pointsOf } from "./series";

const steps = [{ at: "2026-01-01T01:00:00Z", calls: 350, failed: 20, refused: 10, cancelled: 5, p50_ms: 2, p95_ms: 9 }];
const history = { since: "2026-01-01T00:00:00Z", until: "2026-01-01T01:07:00Z", step_s: 3600, steps };

test("the current step counts by its elapsed time, and an empty one has no share of calls without result", () => {
  expect(pointsOf({ ...history, first_call_at: "2025-12-31T00:00:00Z" })).toMatchObject([
    { perMinute: 0, withoutResult: null, p95: null },
    { perMinute: 50, withoutResult: 0.1, p95: 9 },
  ]);
});

test("the points begin with the step of the first call", () => {
  expect(pointsOf({ ...history, first_call_at: "2026-01-01T01:02:10Z" })).toMatchObject([{ perMinute: 50 }]);
  expect(pointsOf({ ...history, steps: [] })).toEqual([]);
});
