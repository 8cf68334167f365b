import { expect, it } from "vitest";
import { changedFields, merge } from "./merge";

it("applies only what the person changed", () => {
  const loaded = { role: "admin", groups: ["finance"], end: "" };
  expect(merge(loaded, { ...loaded, end: "Friday" }, { role: "user", groups: [], end: "" })).toEqual({ merged: { role: "user", groups: [], end: "Friday" }, conflicts: [] });
});

it("merges lists and maps by element", () => {
  const loaded = { members: ["ann", "bob", "cy"], env: { A: "1", B: "2" } as Record<string, string> };
  const edited = { members: ["ann", "bob", "eve"], env: { A: "1", B: "2", constructor: "3" } };
  const present = { members: ["ann", "cy", "dave"], env: { B: "9" } };
  expect(merge(loaded, edited, present)).toEqual({ merged: { members: ["ann", "dave", "eve"], env: { B: "9", constructor: "3" } }, conflicts: [] });
});

it("reports different changes of one field, and keeps the other changes of both with either winner", () => {
  const sides = [{ calls: 1, a: 0, b: 0, same: 0 }, { calls: 2, a: 1, b: 0, same: 1 }, { calls: 3, a: 0, b: 1, same: 1 }] as const;
  expect(merge<object>(...sides)).toEqual({ merged: { calls: 2, a: 1, b: 1, same: 1 }, conflicts: [{ path: ["calls"], mine: 2, theirs: 3 }] });
  expect(merge<object>(...sides, {}, "theirs").merged).toEqual({ calls: 3, a: 1, b: 1, same: 1 });
});

it("does not mix the words of two commands", () => {
  expect(merge(["a", "b"], ["a", "c"], ["d", "b"], { isWhole: () => true })).toMatchObject({ merged: ["a", "c"], conflicts: [{ theirs: ["d", "b"] }] });
});

it.each([
  [{ tools: ["a", "b"] }, { tools: ["a"] }, { tools: ["b"] }],
  [{ tools: ["a"] }, {}, { tools: ["a", "b"] }],
  [{}, { tools: ["a"] }, { tools: ["b"] }],
])("asks where an empty list means all", (loaded, edited, present) => {
  expect(merge<object>(loaded, edited, present, { emptyMeansAll: true })).toMatchObject({ merged: edited, conflicts: [{ path: ["tools"] }] });
});

it("tells no list from an empty one", () => {
  expect(merge(["a"], null, [] as string[] | null).conflicts).toHaveLength(1);
});

it("merges objects in a list by their key, in the order that the person chose", () => {
  type Item = { name: string; title?: string };
  const rules = { keyOf: ({ name }: Item) => name };
  const [a, b, c] = [{ name: "a" }, { name: "b" }, { name: "c" }];
  const titled = { name: "a", title: "A" };
  expect(merge<Item[]>([a, b], [b, a], [titled, b, c], rules)).toEqual({ merged: [b, titled, c], conflicts: [] });
  expect(merge<Item[]>([a, b], [b], [titled, b], rules).conflicts).toEqual([{ path: ["a"], mine: undefined, theirs: titled }]);
});

it("finds the changed fields", () => {
  expect(changedFields<object>({ a: [1], b: "x", c: 1 }, { a: [1], b: null, c: 1 })).toEqual({ b: null });
});
