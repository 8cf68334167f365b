import { expect, test } from "vitest";
import { pointsOf } from "./series";

test("the current step counts by its elapsed time, and an empty one has no share of errors", () => {
  const steps = [{ at: "2026-01-01T01:00:00Z", calls: 350, failed: 35, refused: 0, p50_ms: 2, p95_ms: 9 }];
  expect(pointsOf({ since: "2026-01-01T00:00:00Z", until: "2026-01-01T01:07:00Z", step_s: 3600, steps })).toMatchObject([
    { perMinute: 0, failedShare: null, p95: null },
    { perMinute: 50, failedShare: 0.1, p95: 9 },
  ]);
});
