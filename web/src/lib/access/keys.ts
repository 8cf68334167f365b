// Restrictions and expiry of API keys. Pure.
import type { KeyScope } from "../types";

/** The restrictions of a key, such as "crm: get_*, list_*; read-only". */
export function scopeText(scope: KeyScope | undefined): string {
  if (scope?.scim) return "SCIM only";
  if (scope?.deploy) return `only deploys ${scope.deploy.server}`;
  const { servers = [], tools = [], read_only = false, virtual_servers = [] } = scope ?? {};
  const names = [servers.join(", "), tools.join(", ")].filter((list) => list !== "").join(": ");
  const addresses = virtual_servers.map((name) => `/mcp/virtual/${name}`).join(", ");
  return [names, read_only ? "read-only" : "", addresses].filter((part) => part !== "").join("; ") || "–";
}

/** The end of a day in the browser's time zone, from the value of a date field. */
export function endOfDay(date: string): string {
  return new Date(`${date}T23:59:59.999`).toISOString();
}

/** The value of a date field for an end: the last day of which a part is included. */
export function lastDayOf(end: string | null | undefined): string {
  return end ? dateOf(Date.parse(end) - 1) : "";
}

/** The value of a date field for a moment. */
export function dateOf(moment: number): string {
  const date = new Date(moment);
  const part = (value: number) => String(value).padStart(2, "0");
  return `${date.getFullYear()}-${part(date.getMonth() + 1)}-${part(date.getDate())}`;
}
