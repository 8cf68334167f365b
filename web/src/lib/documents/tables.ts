// The tables in the text of a passage, and their rows that an answer quotes. Pure.

export type PassageTable = { columns: string[]; rows: string[][] };

/** The names of the columns, the rule below them, and the rows. */
const TABLE = /^(\|.*\|\n\|(?: *:?-+:? *\|)+(?:\n\|.*)*)$/m;

/** A text as its tables and the prose between them. */
export function partsOf(text: string): (string | PassageTable)[] {
  return text.split(TABLE).flatMap<string | PassageTable>((part, index) => {
    if (index % 2 === 0) return part.trim() === "" ? [] : part.replace(/^\n+|\n+$/g, "");
    const [columns = [], , ...rows] = part.split("\n").map((line) => cellsOf(line.trim().replace(/^\||(?<!\\)\|$/g, "")));
    return { columns, rows };
  });
}

/** The cells of a row of Markdown without its outer bars. */
export function cellsOf(line: string): string[] {
  return line.split(/(?<!\\)\|/).map((cell) => cell.trim().replaceAll("\\|", "|"));
}

/** The rows that a line of the answer describes as `Column: value`. Every column that the line names must agree. */
export function quotedRows({ columns, rows }: PassageTable, answer: string): string[][] {
  const quotations = linesOf(answer).map((line) => columns.map((column) => textAfter(column, line)));
  const stated = quotations.filter((values) => values.some((value) => value !== null));
  return rows.filter((row) => stated.some((values) => values.every((value, index) => value === null || beginsWithValue(value, row[index]))));
}

export function hasQuotedRow(text: string, answer: string): boolean {
  return tablesOf(text).some((table) => quotedRows(table, answer).length > 0);
}

/** The lines of an answer that give a value for a column of a table in the text. */
export function linesAboutRows(text: string, answer: string): string[] {
  const columns = tablesOf(text).flatMap((table) => table.columns);
  return linesOf(answer).filter((line) => columns.some((column) => textAfter(column, line) !== null));
}

function tablesOf(text: string): PassageTable[] {
  return partsOf(text).filter((part) => typeof part !== "string");
}

function linesOf(markdown: string): string[] {
  return markdown.replace(/\\(\p{P}|\p{S})|\*\*/gu, "$1").split("\n");
}

/** What follows the name of a column and a colon. "Date" is not named by "Due Date: …". */
function textAfter(column: string, line: string): string | null {
  if (column === "") return null;
  const label = `${column}: `;
  for (let at = line.indexOf(label); at >= 0; at = line.indexOf(label, at + 1)) {
    if (!/[\p{L}\p{N}] ?$/u.test(line.slice(0, at))) return line.slice(at + label.length);
  }
  return null;
}

/** "33" does not begin "334", nor "Ann" "Ann Lee". */
function beginsWithValue(text: string, value = ""): boolean {
  return value !== "" && text.startsWith(value) && /^(?:[.,;]?$|[.,;] |\)| [([])/.test(text.slice(value.length));
}
