import { expect, test } from "vitest";
import { newToolTime, recordOfToolTimes, toolTimesOf } from "./tool-times";

test("rows without a tool or a time are left out", () => {
  const rows = [...toolTimesOf({ slow: 90_000 }), { ...newToolTime(), tool: " new ", ms: 5 }, { ...newToolTime(), tool: "other" }, newToolTime()];
  expect(recordOfToolTimes(rows)).toEqual({ slow: 90_000, new: 5 });
});
