// Guards as text and as the fields of a form. Pure.
import { size } from "../format";
import type { Guard, GuardAction, GuardDefinition, GuardPlace, SensitiveData } from "../types";

export type GuardKind = "find" | "webhook" | "large_results" | "changed_tools";
export type GuardDraft = {
  name: string;
  kind: GuardKind;
  find: SensitiveData[];
  action: GuardAction;
  places: GuardPlace[];
  url: string;
  /** The name of a stored secret, or nothing. */
  secret: string;
  timeoutMs: number | null;
  allowWhenUnavailable: boolean;
  resultBytes: number | null;
  holdsNewTools: boolean;
  servers: string[];
  tools: string[];
};

export const DATA: Record<SensitiveData, string> = {
  secret: "API keys, tokens, passwords and private keys",
  email: "email addresses",
  card: "payment card numbers",
  iban: "bank account numbers (IBAN)",
};
const PLACES: Record<GuardPlace, string> = { arguments: "arguments", results: "results", approvals: "calls that wait for approval" };
const DEFAULT_PLACES: GuardPlace[] = ["arguments", "results"];
const RESULT_BYTES = 100_000;

export function draftOf(guard?: Guard): GuardDraft {
  const definition: GuardDefinition = guard?.definition ?? {};
  const { find = [], action = "mask_results", places = DEFAULT_PLACES, webhook, servers = [], tools = [] } = definition;
  return {
    name: guard?.name ?? "",
    kind: kindOf(definition),
    find,
    action,
    places,
    url: webhook?.url ?? "",
    secret: webhook?.secret ?? "",
    timeoutMs: webhook?.timeout_ms ?? null,
    allowWhenUnavailable: webhook?.when_unavailable === "allow",
    resultBytes: definition.keep_results_over_bytes ?? RESULT_BYTES,
    holdsNewTools: definition.hold_new_tools ?? false,
    servers,
    tools,
  };
}

function kindOf({ webhook, keep_results_over_bytes, hold_changed_tools }: GuardDefinition): GuardKind {
  if (webhook) return "webhook";
  if (keep_results_over_bytes !== undefined) return "large_results";
  return hold_changed_tools ? "changed_tools" : "find";
}

/** The first missing value among the fields that a browser cannot check. */
export function missingIn({ kind, find, places }: GuardDraft): string | null {
  if (kind === "find" && find.length === 0) return "Choose at least one kind of data.";
  if ((kind === "find" || kind === "webhook") && places.length === 0) return "Choose the data to check.";
  return null;
}

export function definitionOf(draft: GuardDraft): GuardDefinition {
  const { kind, find, action, url, secret, timeoutMs, resultBytes, servers, tools } = draft;
  const places = draft.places.filter((place) => kind === "webhook" || place !== "approvals");
  const isDefault = places.length === DEFAULT_PLACES.length && DEFAULT_PLACES.every((place) => places.includes(place));
  const webhook = {
    url: url.trim(),
    ...(secret && { secret }),
    ...(timeoutMs !== null && { timeout_ms: timeoutMs }),
    ...(draft.allowWhenUnavailable && { when_unavailable: "allow" as const }),
  };
  return {
    ...(servers.length > 0 && { servers }),
    ...(tools.length > 0 && kind !== "changed_tools" && { tools }),
    ...((kind === "find" || kind === "webhook") && !isDefault && { places }),
    ...(kind === "find" && { find }),
    ...(kind === "find" && action !== "mask_results" && { action }),
    ...(kind === "webhook" && { webhook }),
    ...(kind === "large_results" && { keep_results_over_bytes: resultBytes ?? RESULT_BYTES }),
    ...(kind === "changed_tools" && { hold_changed_tools: true }),
    ...(kind === "changed_tools" && draft.holdsNewTools && { hold_new_tools: true }),
  };
}

/** The effect of a guard, such as "Masks email addresses". */
export function guardText(definition: GuardDefinition): string {
  const { find = [], action = "mask_results", places, webhook } = definition;
  const data = find.map((kind) => DATA[kind]).join(", ");
  const mask = `Masks ${data}`;
  const refuse = `Refuses calls with ${data}`;
  const byPlace = places?.length === 1 ? (places[0] === "results" ? mask : refuse) : `${mask} in results, and refuses them in arguments`;
  const actions = { mask_results: byPlace, mask, refuse, note: `Records calls that contain ${data}` };
  const isOnlyApprovals = places?.every((place) => place === "approvals");
  return {
    find: actions[action],
    webhook: `${isOnlyApprovals ? "Requests approval from" : "Sends calls to"} ${webhook?.url}`,
    large_results: `Replaces results over ${size(definition.keep_results_over_bytes ?? 0)} with links`,
    changed_tools: `Blocks changed ${definition.hold_new_tools ? "and new " : ""}tools until you accept the changes`,
  }[kindOf(definition)];
}

/** Where a guard applies, such as "results; servers crm*; tools get_*". */
export function coverageText({ servers = [], tools = [], places = DEFAULT_PLACES, find, webhook }: GuardDefinition): string {
  const parts = [
    find || webhook ? places.map((place) => PLACES[place]).join(", ") : "",
    servers.length > 0 ? `servers ${servers.join(", ")}` : "all servers",
    tools.length > 0 ? `tools ${tools.join(", ")}` : "",
  ];
  return parts.filter((part) => part !== "").join("; ");
}
