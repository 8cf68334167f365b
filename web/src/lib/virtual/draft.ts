// A virtual server while it is being edited: as a form has it, as the API takes it, and what is wrong with it. Pure.
import { SERVER_NAME, SERVER_NAME_RULE } from "../import/name";
import { type Field, fieldOf, initialValue, issuesOf } from "../schema/field";
import type { VirtualDefinition, VirtualItem, VirtualKind } from "../types";

/** What a server itself says of a thing. */
export type Own = { title: string | null; description: string; schema: unknown };
export type ArgumentUse = "open" | "fixed" | "hidden";
export type ArgumentSetting = { use: ArgumentUse; value: unknown };
export type DraftItem = {
  id: number;
  kind: VirtualKind;
  /** A whole server with all its kinds; `kind` then means nothing. */
  isEverything: boolean;
  server: string;
  name: string;
  as: string;
  title: string;
  description: string;
  /** In milliseconds; empty for the server's own. */
  timeout: string;
  settings: Record<string, ArgumentSetting>;
  /** Nothing while it is not known: the server is down, or has no such thing any more. */
  own: Own | null;
};
export type Draft = { name: string; title: string; description: string; instructions: string; items: DraftItem[] };

export type Argument = { name: string; required: boolean; field: Field; known: boolean } & ArgumentSetting;
/** What is wrong: with one item (`item`), or with all of it; `at` is the field that shows it. */
export type DraftIssue = { item: number | null; at: string; text: string };

/** The name of an item that stands for a whole server. */
const WHOLE = "*";
export const ITEMS_MAX = 500;
const TIMEOUT_MS_MAX = 3_600_000;
const NEW_NAME = /^[A-Za-z0-9_.-]{1,128}$/;

export const KINDS: Record<VirtualKind, { one: string; many: string }> = {
  tool: { one: "tool", many: "tools" },
  resource: { one: "resource", many: "resources" },
  resource_template: { one: "resource template", many: "resource templates" },
  prompt: { one: "prompt", many: "prompts" },
};

let lastId = 0;

export function emptyDraft(): Draft {
  return { name: "", title: "", description: "", instructions: "", items: [] };
}

export function draftOf(name: string, definition: VirtualDefinition): Draft {
  const { title, description, instructions, items } = definition;
  return { name, title: title ?? "", description: description ?? "", instructions: instructions ?? "", items: items.map(itemOf) };
}

function itemOf(item: VirtualItem): DraftItem {
  const settings: Record<string, ArgumentSetting> = {};
  for (const [argument, value] of Object.entries(item.fixed ?? {})) settings[argument] = { use: "fixed", value };
  for (const argument of item.hidden ?? []) settings[argument] = { use: "hidden", value: undefined };
  return {
    id: ++lastId,
    kind: item.kind ?? "tool",
    isEverything: isEverything(item),
    server: item.server,
    name: item.name,
    as: item.as ?? "",
    title: item.title ?? "",
    description: item.description ?? "",
    timeout: item.timeout_ms?.toString() ?? "",
    settings,
    own: null,
  };
}

/** A thing that was chosen, under a name that none of its kind has here yet. */
export function chosen(draft: Draft, kind: VirtualKind, server: string, name: string, own: Own): DraftItem {
  const item = { ...itemOf({ kind, server, name }), own };
  const taken = new Set(draft.items.filter((other) => other.kind === kind).map(exposedName));
  if (!taken.has(name) || kind === "resource" || kind === "resource_template") return item;
  const base = `${server}_${name}`.replace(/[^A-Za-z0-9_.-]/g, "_");
  let as = base;
  for (let number = 2; taken.has(as); number++) as = `${base}_${number}`;
  return { ...item, as };
}

export function isEverything(item: VirtualItem): boolean {
  return item.name === WHOLE && item.kind === undefined;
}

export function exposedName(item: { name: string; as?: string | null }): string {
  return item.as?.trim() || item.name;
}

/** The arguments of a tool or prompt: those its server knows, then those that only the definition speaks of. */
export function argumentsOf(item: DraftItem): Argument[] {
  if (item.kind !== "tool" && item.kind !== "prompt") return [];
  const field = item.own ? fieldOf(item.own.schema) : null;
  const properties = field?.kind === "object" ? field.properties : [];
  const open: ArgumentSetting = { use: "open", value: undefined };
  const known = properties.map((property) => ({ ...property, known: true, ...(item.settings[property.name] ?? open) }));
  const names = new Set(known.map((argument) => argument.name));
  const others = Object.entries(item.settings).filter(([name, { use }]) => !names.has(name) && use !== "open");
  return [...known, ...others.map(([name, setting]) => ({ name, required: false, field: fieldOf(item.kind === "prompt" ? { type: "string" } : {}), known: false, ...setting }))];
}

/** The setting of an argument that is from now on used so. */
export function usedAs(argument: Argument, use: ArgumentUse): ArgumentSetting {
  return { use, value: use === "fixed" ? (argument.value ?? initialValue(argument.field, true)) : undefined };
}

export function definitionOf(draft: Draft): VirtualDefinition {
  const { title, description, instructions } = draft;
  return { ...filled({ title, description, instructions }), items: draft.items.map(definedItem) };
}

/** Clients know an item by its name, so an item under another name is another item. */
export function keyOfItem({ kind = "tool", server, name, as }: VirtualItem): string {
  return `${KINDS[kind].one} ${name} of ${server}${as ? ` as ${as}` : ""}`;
}

function definedItem(item: DraftItem): VirtualItem {
  const settings = Object.entries(item.settings);
  const fixed = settings.filter(([, { use }]) => use === "fixed").map(([name, { value }]) => [name, value]);
  const hidden = settings.filter(([, { use }]) => use === "hidden").map(([name]) => name);
  const as = exposedName(item) === item.name ? "" : item.as;
  return {
    ...((item.name === WHOLE ? !item.isEverything : item.kind !== "tool") && { kind: item.kind }),
    server: item.server,
    name: item.name,
    ...filled({ as, title: item.title, description: item.description }),
    ...(fixed.length > 0 && { fixed: Object.fromEntries(fixed) }),
    ...(hidden.length > 0 && { hidden }),
    ...(item.timeout.trim() !== "" && { timeout_ms: Number(item.timeout) }),
  };
}

function filled<T extends Record<string, string>>(texts: T): Partial<T> {
  const kept = Object.entries(texts).flatMap(([name, text]) => (text.trim() === "" ? [] : [[name, text.trim()]]));
  return Object.fromEntries(kept);
}

/** Problems of a draft that the page can detect. The node makes the final check. */
export function issuesOfDraft(draft: Draft): DraftIssue[] {
  const issues: DraftIssue[] = [];
  const wrong = (at: string, text: string, item: number | null = null) => issues.push({ item, at, text });
  if (!SERVER_NAME.test(draft.name)) wrong("name", SERVER_NAME_RULE);
  if (draft.items.length === 0) wrong("items", "add at least one tool, resource or prompt");
  if (draft.items.length > ITEMS_MAX) wrong("items", `must have at most ${ITEMS_MAX} items`);

  const names = new Set<string>();
  for (const item of draft.items) {
    for (const { at, text } of issuesOfItem(item)) wrong(at, text, item.id);
    if (item.name === WHOLE) continue;
    const name = `${item.kind} ${exposedName(item)}`;
    if (names.has(name)) wrong("as", `another ${KINDS[item.kind].one} is also named ${exposedName(item)}: rename one of the two`, item.id);
    names.add(name);
  }
  return issues;
}

function issuesOfItem(item: DraftItem): { at: string; text: string }[] {
  const issues: { at: string; text: string }[] = [];
  const as = item.as.trim();
  if (as !== "") {
    if (item.kind === "resource" && !URL.canParse(as)) issues.push({ at: "as", text: "must be a URI, such as docs://handbook" });
    if ((item.kind === "tool" || item.kind === "prompt") && !NEW_NAME.test(as)) issues.push({ at: "as", text: "Use 1 to 128 letters, digits, dots, underscores and hyphens." });
  }
  const timeout = Number(item.timeout);
  if (item.timeout.trim() !== "" && !(Number.isInteger(timeout) && timeout >= 1 && timeout <= TIMEOUT_MS_MAX)) {
    issues.push({ at: "timeout", text: `must be a whole number from 1 to ${TIMEOUT_MS_MAX}` });
  }
  for (const argument of argumentsOf(item)) {
    const at = `/${argument.name}`;
    if (argument.use === "hidden" && argument.required) issues.push({ at, text: "required by the server: enter a fixed value, or let clients set the argument" });
    if (argument.use === "fixed") {
      const found = issuesOf(argument.field, argument.value, true, at);
      issues.push(...found.map(({ path, text }) => ({ at: path, text: text === "required" ? "a fixed argument needs a value" : text })));
    }
  }
  return issues;
}

/** The draft with a thing moved by so many places. */
export function moved(items: DraftItem[], from: number, by: number): DraftItem[] {
  const to = from + by;
  const item = items[from];
  if (item === undefined || to < 0 || to >= items.length) return items;
  return items.toSpliced(from, 1).toSpliced(to, 0, item);
}
