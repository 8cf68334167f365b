import { expect, it } from "vitest";
import { linesAboutRows, partsOf, quotedRows } from "./tables";

const TEXT = "| Customer | City | Amount |\n| --- | --- | --- |\n| Ann | Riga | 33 |\n| Ann Lee | Riga | 334 |\n| a_b\\|c | | 5 |\n";
const table = { columns: ["Customer", "City", "Amount"], rows: [["Ann", "Riga", "33"], ["Ann Lee", "Riga", "334"], ["a_b|c", "", "5"]] };
const customers = (answer: string) => quotedRows(table, answer).map(([customer]) => customer);

it("finds the tables between prose", () => {
  expect(partsOf(`Orders\n\n${TEXT}\nThe end.`)).toEqual(["Orders", table, "The end."]);
  expect(partsOf("| no table |\nbut text")).toEqual(["| no table |\nbut text"]);
});

it("marks the rows that agree with all that a line states", () => {
  expect(customers("Customer: Ann Lee, City: Riga, Amount: 334 [1]")).toEqual(["Ann Lee"]);
  expect(customers("Amount: 33 (Customer: Ann) [1]")).toEqual(["Ann"]);
  expect(customers("Customer: a\\_b\\|c, Amount: 5 [1]")).toEqual(["a_b|c"]);
  expect(customers("The sum is 367 [1]\n\nBased on 2 of 3 rows (City: Riga).")).toEqual(["Ann", "Ann Lee"]);
});

it("guesses no row", () => {
  for (const answer of ["Customer: Zoe, City: Riga", "Ann is in Riga [1]", "Amount: 33.5", "Net Amount: 33"]) expect(customers(answer)).toEqual([]);
});

it("finds the lines by which a row can be looked up", () => {
  expect(linesAboutRows(TEXT, "Amount: 7 (Customer: Zoe) [1]\n\n[1] orders.csv")).toEqual(["Amount: 7 (Customer: Zoe) [1]"]);
  expect(linesAboutRows("Amount: 7", "Amount: 7")).toEqual([]);
});
