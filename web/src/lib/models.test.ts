import { expect, test } from "vitest";
import { downloadedShare, isUnavailable, missingOn, obstacles } from "./models";
import type { FeatureStatus, NodeModels } from "./types";

const node = (name: string, status: Partial<FeatureStatus>): NodeModels => ({
  id: name,
  name,
  status: { state: "ready", missing: [], size_bytes: 0, received_bytes: 0, detail: null, ...status },
});
const lacking: Partial<FeatureStatus> = { state: "missing", missing: ["hibari"], size_bytes: 100 };

test("a model is missing if one node lacks it", () => {
  expect(missingOn([node("a", {}), node("b", lacking), node("c", lacking)])).toMatchObject({ names: ["hibari"], bytes: 100 });
  expect(missingOn([node("a", {}), node("b", { state: "unreachable", detail: "down" })]).names).toEqual([]);
});

test("a feature is unavailable only if no node lends its models", () => {
  expect(isUnavailable(missingOn([node("a", {}), node("b", { ...lacking, is_available: true })]))).toBe(false);
  expect(isUnavailable(missingOn([node("a", lacking), node("b", lacking)]))).toBe(true);
});

test("nodes with the same reason share a sentence", () => {
  const offline: Partial<FeatureStatus> = { state: "failed", detail: "offline" };
  expect(obstacles([node("a", offline), node("b", {}), node("c", offline)])).toEqual(["a, c: offline"]);
});

test("the progress covers all nodes that still download or have finished", () => {
  const before = [node("a", lacking), node("b", lacking), node("c", lacking)];
  expect(downloadedShare(before, before)).toBe(0);
  const now = [node("a", { state: "loading" }), node("b", { ...lacking, state: "downloading", received_bytes: 50 }), node("c", { state: "unreachable", detail: "down" })];
  expect(downloadedShare(before, now)).toBe(0.75);
});
