import { expect, test } from "vitest";
import { placementChange, placementFields, placementFormOf } from "./form";

const saved = { on: "gpu", stateless: true, only_caches: true, replicas: 3, memory_bytes_max: 2 ** 29 };

test("an unchanged form changes nothing", () => {
  expect(placementChange(placementFormOf())).toEqual({});
  expect(placementFields(placementFormOf(saved))).toEqual(saved);
});

test("a new server gets what was entered", () => {
  expect(placementChange({ on: " gpu ", stateless: true, onlyCaches: true, replicas: 3, memoryMb: 536.870912 })).toEqual(saved);
});

test("a server that is no longer stateless has one process", () => {
  expect(placementFields({ on: "", stateless: false, onlyCaches: true, replicas: 3, memoryMb: null })).toEqual({ on: "", stateless: false, only_caches: true, replicas: 1, memory_bytes_max: 0 });
});
