import { expect, test } from "vitest";
import { size } from "../format";
import { cpuInWords, memoryInWords, usageOnNode } from "./usage";

const hidden = { processes: 1, memory_bytes: null, cpu_ms: null, cpu_percent: null };

test("what is not measured is unknown", () => {
  expect([memoryInWords(hidden), cpuInWords(hidden)]).toEqual(["unknown", "unknown"]);
  expect([usageOnNode({ notes: hidden }, "notes"), usageOnNode(null, "notes")]).toEqual(["memory unknown", "memory unknown"]);
});

test("a mark has the usage of a running server only", () => {
  const all = { notes: { processes: 2, memory_bytes: 80e6, cpu_ms: 900, cpu_percent: 3 } };
  expect([usageOnNode(all, "notes"), usageOnNode(all, "idle")]).toEqual([`${size(80e6)} · 3% CPU`, ""]);
});
