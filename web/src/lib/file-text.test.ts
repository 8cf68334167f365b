import { expect, it } from "vitest";
import { textOf } from "./file-text";

it("reads files as UTF-8 or UTF-16", async () => {
  expect(await textOf(new Blob(["é"]))).toBe("é");
  expect(await textOf(new Blob([new Uint8Array([0xff, 0xfe, 0xe9, 0])]))).toBe("é");
  expect(await textOf(new Blob([new Uint8Array([0xfe, 0xff, 0, 0xe9])]))).toBe("é");
  expect(await textOf(new Blob([]))).toBe("");
});
