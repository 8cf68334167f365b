import { expect, it } from "vitest";
import { aboveForms, piecesOf } from "./answer";

const rows = Array.from({ length: 23 }, (_, id) => ({ id, "a|b": "x", deep: {} }));
const result = { content: [{ type: "text", text: JSON.stringify({ rows, total: 99 }) }] };
const shown = rows.slice(0, 20).map(({ id }) => `| ${id} | x |`);
const table = ["| id | a\\|b |", "| --- | --- |", ...shown, "", "… and 3 more rows."].join("\n");

it("puts all rows in place of a table that was cut", () => {
  const pieces = piecesOf(`Found:\n\n${table}\n\nTotal: 99.`, [{ result: null }, { result }]);
  expect(pieces).toEqual([{ text: "Found:" }, { table: { columns: ["id", "a|b"], rows } }, { text: "Total: 99." }]);
});

it("puts a single missing row back, too", () => {
  const some = rows.slice(0, 21);
  const cut = table.replace("3 more rows", "1 more row");
  expect(piecesOf(cut, [{ result: { content: [{ type: "text", text: JSON.stringify(some) }] } }])).toEqual([{ table: { columns: ["id", "a|b"], rows: some } }]);
});

it("leaves a table as it is when its rows are gone", () => {
  expect(piecesOf(table, [{ result: { content: [] } }])).toEqual([{ text: table }]);
  expect(piecesOf("Noon.", [])).toEqual([{ text: "Noon." }]);
});

it("keeps the reason and the notes above forms", () => {
  const answer = ["Not understood.", "1. Search the wiki", "Reply with a number.", "(Note: the language model did not answer.)"];
  expect(aboveForms(answer.join("\n\n"))).toBe(`${answer[0]}\n\n${answer[3]}`);
});
