import { expect, it } from "vitest";
import { numberColumns, pointsOf, tableOf, ticksOf } from "./rows";

const rows = { columns: ["n", "n", "amount"], rows: [["a", 1, "2.50"], [null, "x", ""]], truncated: false };

it("keeps columns of the same name apart", () => expect(tableOf(rows).rows[0]).toEqual({ n: "a", "n (2)": 1, amount: "2.50" }));

it("draws only columns of numbers, and no empty cell as zero", () => {
  expect(numberColumns(rows)).toEqual([2]);
  expect(pointsOf(rows, 0, 2)).toEqual([{ label: "a", value: 2.5 }, { label: "–", value: null }]);
});

it("includes zero and all values in the axis", () => {
  expect(ticksOf([-12, 33])).toEqual([-20, -10, 0, 10, 20, 30, 40]);
  expect(ticksOf([0, 0])).toEqual([0, 1]);
});
