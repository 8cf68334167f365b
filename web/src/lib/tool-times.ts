// The timeouts of single tools as rows of a form. Pure.

export type ToolTime = { id: number; tool: string; ms: number | null };

let nextId = 1;

export function newToolTime(): ToolTime {
  return { id: nextId++, tool: "", ms: null };
}

export function toolTimesOf(saved: Record<string, number | undefined> | undefined): ToolTime[] {
  return Object.entries(saved ?? {}).map(([tool, ms]) => ({ id: nextId++, tool, ms: ms ?? null }));
}

/** A tool without a time has that of any call. */
export function recordOfToolTimes(rows: ToolTime[]): Record<string, number> {
  return Object.fromEntries(rows.flatMap(({ tool, ms }) => (tool.trim() !== "" && ms ? [[tool.trim(), ms]] : [])));
}
