import { expect, test } from "vitest";
import { type Item, markPassage } from "./marks";

const lines = (...texts: string[]): Item[] => texts.map((text, line) => ({ text, x: 0, y: line * 12, size: 10 }));
const cells = (rows: string[][]): Item[] => rows.flatMap((row, line) => row.map((text, column) => ({ text, x: column * 90, y: line * 12, size: 10 })));

function marked(passage: string, items: Item[]) {
  const { marks, found } = markPassage(passage, items);
  return [found, ...marks.map(({ item, start, end }) => items[item]!.text.slice(start, end))];
}

test("a passage is found despite Markdown, line breaks, hyphens and ligatures", () => {
  const page = lines("Notice", "Rent is due. The ofﬁce con-", "ﬁrms it in Ko\u0308ln. Pets are welcome.");
  expect(marked("The **office** confirms it in Köln.", page)).toEqual(["all", "The ofﬁce con", "ﬁrms it in Ko\u0308ln"]);
  expect(marked("## Notice", page)).toEqual(["all", "Notice"]);
});

test("rows are marked without their header, in whichever order the cells are drawn", () => {
  const page = cells([["", "Winter"], ["Port", "2024", "2025"], ["Dover", "120", "130"], ["Calais", "120", "140"], ["Ostend", "90", "130"]]);
  const passage = "| Port | Winter 2024 | Winter 2025 |\n|---|---|---|\n| Calais | 120 | 140 |\n| Ostend | 90 | 130 |";
  const expected = ["all", "Calais", "120", "140", "Ostend", "90", "130"];
  expect(marked(passage, page)).toEqual(expected);
  expect(marked(passage, page.toSorted((a, b) => a.x - b.x))).toEqual(expected);
});

test("short lines are found in blocks that stand side by side", () => {
  const page = cells([["Quay 12", "Date: 14 May"], ["Esbjerg", "Due: 13 June"]]);
  expect(marked("Quay 12\n\nEsbjerg", page)).toEqual(["all", "Quay 12", "Esbjerg"]);
});

test("a repeated sentence is marked only where its context is", () => {
  const page = lines("Flat A", "The rent is due on Monday.", "Flat B", "The rent is due on Monday.");
  expect(markPassage("Flat B\n\nThe rent is due on Monday.", page).marks.map(({ item }) => item)).toEqual([2, 3]);
  expect(marked("The rent is due on Monday.", page)).toEqual(["nothing"]);
});

test("a passage that is found in part says so, and a part of a number is no match", () => {
  expect(marked("The monthly rent of the flat is 120", lines("The monthly rent of the flat is 1200"))).toEqual(["part", "The monthly rent of the flat is"]);
});

test("nothing is marked in other text, on a scan, or for a passage without words", () => {
  const passage = "According to the contract, the keeper feeds the cat at seven in the morning.";
  expect(marked(passage, lines("According to the contract, the lamp is lit."))).toEqual(["nothing"]);
  expect(marked(passage, [])).toEqual(["nothing"]);
  expect(marked("---", lines("Text"))).toEqual(["nothing"]);
});
