// Limits as text and as the rows of a form. Pure.
import { count, plural } from "../format";
import type { Limit, LimitDefinition, LimitPeriod, LimitShare, ListedLimit } from "../types";

export type LimitKind = "calls" | "calls_at_once" | "cost" | "tokens" | "model_cost";
export type Price = { id: number; tool: string; price: number | null };
export type LimitDraft = {
  name: string;
  kind: LimitKind;
  amount: number | null;
  per: LimitPeriod;
  each: LimitShare;
  user: string;
  group: string;
  key: string;
  server: string;
  tool: string;
  model: string;
  prices: Price[];
  allowWhenUnavailable: boolean;
};

const CONDITIONS = ["user", "group", "key", "server", "tool", "model"] as const;
const KINDS: LimitKind[] = ["calls", "calls_at_once", "cost", "tokens", "model_cost"];
const SHARES: Record<LimitShare, string> = { together: "", user: " for each user", key: " for each API key" };
const cost = new Intl.NumberFormat("en", { maximumFractionDigits: 6 });

let nextId = 1;

export function newPrice(): Price {
  return { id: nextId++, tool: "", price: null };
}

export function draftOf(limit?: Limit): LimitDraft {
  const definition = limit?.definition ?? {};
  return {
    name: limit?.name ?? "",
    kind: kindOf(definition),
    amount: amountOf(definition),
    per: definition.per ?? "minute",
    each: definition.each ?? "together",
    user: definition.user ?? "",
    group: definition.group ?? "",
    key: definition.key ?? "",
    server: definition.server ?? "",
    tool: definition.tool ?? "",
    model: definition.model ?? "",
    prices: Object.entries(definition.prices ?? {}).map(([tool, price]) => ({ id: nextId++, tool, price })),
    allowWhenUnavailable: definition.when_unavailable === "allow",
  };
}

export function definitionOf(draft: LimitDraft): LimitDefinition {
  const unused = isForModels(draft.kind) ? ["server", "tool"] : ["model"];
  const conditions = CONDITIONS.filter((name) => !unused.includes(name)).map((name) => [name, draft[name].trim()]).filter(([, value]) => value !== "");
  const prices = draft.prices.filter(({ tool }) => tool.trim() !== "").map(({ tool, price }) => [tool.trim(), price ?? 0]);
  return {
    [draft.kind]: draft.amount ?? 0,
    ...(draft.kind !== "calls_at_once" && { per: draft.per }),
    ...(draft.kind === "cost" && { prices: Object.fromEntries(prices) }),
    ...Object.fromEntries(conditions),
    ...(draft.each !== "together" && { each: draft.each }),
    ...(draft.allowWhenUnavailable && { when_unavailable: "allow" as const }),
  };
}

function kindOf(definition: LimitDefinition): LimitKind {
  return KINDS.find((kind) => definition[kind] !== undefined) ?? "calls";
}

/** Whether limits of this kind count requests to language models, and no tool calls. */
export function isForModels(kind: LimitKind): boolean {
  return kind === "tokens" || kind === "model_cost";
}

/** The number that a limit permits. */
export function amountOf(definition: LimitDefinition): number | null {
  return definition[kindOf(definition)] ?? null;
}

/** The limit in words, such as "1,000 calls per minute for each user". */
export function limitText(definition: LimitDefinition): string {
  const { calls, calls_at_once, per, each = "together" } = definition;
  const period = per === undefined ? "" : ` per ${per}`;
  const permitted = {
    calls: () => plural(calls ?? 0, "call") + period,
    calls_at_once: () => `${count(calls_at_once)} concurrent ${calls_at_once === 1 ? "call" : "calls"}`,
    cost: () => `cost of ${cost.format(definition.cost ?? 0)}${period}`,
    tokens: () => plural(definition.tokens ?? 0, "token") + period,
    model_cost: () => `model cost of ${cost.format(definition.model_cost ?? 0)}${period}`,
  };
  return permitted[kindOf(definition)]() + SHARES[each];
}

/** The calls that count, such as "group sales, server shop". */
export function conditionsText(definition: LimitDefinition): string {
  const given = CONDITIONS.filter((name) => definition[name] !== undefined);
  return given.map((name) => `${name} ${definition[name]}`).join(", ") || (isForModels(kindOf(definition)) ? "all models" : "all calls");
}

/** A number of calls or tokens, or a cost, if it is known. */
export function amountText(amount: number | null | undefined): string {
  return amount == null ? "–" : cost.format(amount);
}

/** The used part of a limit in words, such as "480 of 1,000" or "ada: 480 of 1,000". */
export function usageText({ definition, usage }: ListedLimit): string | null {
  if (!usage) return null;
  const subject = usage.subject === undefined ? "" : `${usage.subject}: `;
  return `${subject}${cost.format(usage.amount)} of ${cost.format(amountOf(definition) ?? 0)}`;
}
