// The state of an actor as labelled values. Pure.
import { words } from "$lib/format";

/** The fields whose names say too little, by kind of actor. */
const LABELS: Record<string, Record<string, string>> = {
  upstream: {
    for: "Used by",
    clients_can: "Client capabilities",
    calls: "Requests, with health checks",
    calls_in_flight: "Running calls",
    failures: "Failed connection attempts in a row",
    is_left_alone: "Calls paused after failures",
  },
};

function textOf(value: unknown): string {
  if (typeof value === "boolean") return value ? "yes" : "no";
  if (value === null || value === undefined) return "";
  if (typeof value !== "object") return String(value);
  if (Array.isArray(value)) return value.length === 0 ? "" : `${value.length}`;
  const parts = Object.entries(value);
  const isFlat = parts.length <= 6 && parts.every(([, part]) => typeof part !== "object");
  return isFlat ? parts.map(([name, part]) => `${words(name)}: ${textOf(part)}`).join(", ") : "";
}

/** Empty and deeply nested fields are left out, and a list is shown by its length. */
export function labelledState(kind: string, state: unknown): { name: string; value: string }[] {
  if (typeof state !== "object" || state === null || Array.isArray(state)) return [];
  return Object.entries(state).flatMap(([field, value]) => {
    const label = LABELS[kind]?.[field] ?? words(field).replace(/^./, (first) => first.toUpperCase());
    return textOf(value) ? { name: label, value: textOf(value) } : [];
  });
}
