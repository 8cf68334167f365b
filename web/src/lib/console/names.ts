// The names under which the history counts what has no name of its own. Pure.

export const UNKNOWN_CLIENT = "_unknown";
/** Names that had no room in the history. */
export const OTHER = "_other";

export function isStandIn(name: string): boolean {
  return name === "" || name === OTHER || name === UNKNOWN_CLIENT;
}

/** A name for people. `kind` is a noun such as "client". */
export function nameText(name: string, kind: string): string {
  if (name === "") return { tool: "other requests", error: "no message" }[kind] ?? `no ${kind}`;
  if (name === OTHER) return `other ${kind}s`;
  return name === UNKNOWN_CLIENT ? `unknown ${kind}` : name;
}
