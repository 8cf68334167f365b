// An answer in pieces: text, and the tables that the node has cut, for which the rows are in the results of the calls. Pure.
import { cellsOf } from "$lib/documents/tables";
import { shapeOf, type Table } from "$lib/result/shape";
import type { ToolCall } from "$lib/types";

export type Piece = { text: string } | { table: Table };

/** A table with the sentence that says how many rows are missing. */
const CUT_TABLE = /^\|(.+)\|\n\|(?: *-+ *\|)+((?:\n\|.*\|)*)\n\n… and (\d+) more rows?\.$/gm;

export function piecesOf(answer: string, calls: Pick<ToolCall, "result">[]): Piece[] {
  if (!answer.includes(" more row")) return [{ text: answer }];
  const pieces: Piece[] = [];
  const open = [...calls];
  let end = 0;
  for (const found of answer.matchAll(CUT_TABLE)) {
    const [all, head = "", body = "", missing = "0"] = found;
    const rows = body.split("\n").length - 1 + Number(missing);
    const at = open.findIndex((call) => tableOf(call)?.rows.length === rows);
    const table = tableOf(open[at]);
    if (!table) continue;
    open.splice(at, 1);
    const before = answer.slice(end, found.index).trim();
    if (before) pieces.push({ text: before });
    pieces.push({ table: { columns: cellsOf(head), rows: table.rows } });
    end = found.index + all.length;
  }
  const rest = answer.slice(end).trim();
  if (rest) pieces.push({ text: rest });
  return pieces;
}

/** The part of an answer that stands above its forms: the first paragraph, and the notes at its end. The rest names the same tools. */
export function aboveForms(answer: string): string {
  const paragraphs = answer.split("\n\n");
  return paragraphs.filter((paragraph, index) => index === 0 || paragraph.startsWith("(Note: ")).join("\n\n");
}

function tableOf(call: Pick<ToolCall, "result"> | undefined): Table | null {
  const shape = shapeOf(call?.result);
  return shape.kind === "table" ? shape.table : null;
}
