// The rows of a result as a table and as the points of a chart. Pure.
import type { ResultRows } from "$lib/types";
import type { Table } from "./shape";

type Cell = ResultRows["rows"][number][number] | undefined;
export type Point = { label: string; value: number | null };

const DECIMAL = /^-?\d+(\.\d+)?$/;
const STEPS_MAX = 5;

/** Columns of the same name get a number. */
export function tableOf({ columns: names, rows }: ResultRows): Table {
  const columns: string[] = [];
  for (const name of names) {
    let unique = name;
    for (let number = 2; columns.includes(unique); number++) unique = `${name} (${number})`;
    columns.push(unique);
  }
  return { columns, rows: rows.map((row) => Object.fromEntries(columns.map((column, index) => [column, row[index]]))) };
}

/** Many servers send amounts as texts. */
function numberOf(cell: Cell): number | null {
  if (typeof cell === "number") return cell;
  return typeof cell === "string" && DECIMAL.test(cell) && Number.isFinite(Number(cell)) ? Number(cell) : null;
}

/** The positions of the columns that have only numbers and empty cells. */
export function numberColumns({ columns, rows }: ResultRows): number[] {
  return [...columns.keys()].filter((column) => {
    const cells = rows.map((row) => row[column]).filter((cell) => cell != null && cell !== "");
    return cells.length > 0 && cells.every((cell) => numberOf(cell) !== null);
  });
}

export function pointsOf({ rows }: ResultRows, label: number, value: number): Point[] {
  return rows.map((row) => ({ label: String(row[label] ?? "–"), value: numberOf(row[value]) }));
}

/** Round values for an axis that includes zero and all values; at least two. */
export function ticksOf(values: number[]): number[] {
  const [low, high] = [Math.min(0, ...values), Math.max(0, ...values)];
  if (low === high) return [0, 1];
  const least = high / STEPS_MAX - low / STEPS_MAX;
  const unit = 10 ** Math.floor(Math.log10(least));
  const step = unit * ([1, 2, 5].find((factor) => factor * unit >= least) ?? 10);
  const first = Math.floor(low / step);
  return Array.from({ length: Math.ceil(high / step) - first + 1 }, (_, index) => (first + index) * step);
}
