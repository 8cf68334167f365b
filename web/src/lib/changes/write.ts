// The one way in which forms and buttons change the setup: merge with the present object, show the consequences, write under a
// precondition, and start again if another change came between.
import { call, type CallOptions, getTagged, post, ProblemError, type Query, withQuery } from "../api";
import { words } from "../format";
import type { Consequence, Consequences, PlannedRequest } from "../types";
import { type Conflict, type FieldPath, isSame, merge, type MergeRules } from "./merge";
import { questions, type ShownConflict } from "./questions.svelte";

/** A withdrawal must not wait for a node that does not respond. */
const PREVIEW_MS_MAX = 3_000;
const ATTEMPTS_MAX = 5;
const PRECONDITION_FAILED = 412;
/** The node refuses such a request itself as well, with the better explanation. */
const INVALID = [400, 404, 409, 422];
const NO_CONSEQUENCES: Consequences = { needs_confirmation: false, items: [] };

/** `path` is below /api/v1. */
export type ChangeRequest = { method: "POST" | "PUT" | "PATCH" | "DELETE"; path: string; query?: Query; body?: unknown };
/** The fields of the present object. A list of servers that does not exist yet has fields, but `isNew`. */
export type Present<F> = { fields: F; etag?: string; isNew?: boolean };

type Common = {
  /** Such as "user dave". */
  subject: string;
  /** The label of the button that confirms the consequences. Default: "Save". */
  action?: string;
  /** Replaces the node's preview. `false` if the person has seen the consequences, or the node knows none. */
  preview?: false | ((signal: AbortSignal) => Promise<Consequences>);
  /** Whether the form itself already shows a consequence. */
  isShown?: (consequence: Consequence) => boolean;
  /** Warnings that the form already shows. */
  shownWarnings?: CallOptions["shownWarnings"];
};
/** A request that is the same whatever the present object is. With `isNew`, it never replaces an object. */
export type PlainChange = Common & { request: ChangeRequest; isNew?: boolean; etag?: string };
export type Edit<F> = Common & {
  loaded: F;
  edited: F;
  /** Rejects with status 404 if the object was removed. */
  read: () => Promise<Present<F>>;
  request: (wanted: F, present: F) => ChangeRequest;
  /** Adds the object again after its removal. */
  restore?: (wanted: F) => ChangeRequest;
  rules?: MergeRules;
  /** The form's labels, where they differ from the names of the fields. */
  labels?: Partial<Record<keyof F, string>>;
  /** Replaces the text of a value in a conflict, such as that of a secret. */
  show?: (path: FieldPath, value: unknown) => string | undefined;
};

/** A `read` for an object at a path. */
export function readFields<Stored, F>(path: string, fieldsOf: (stored: Stored) => F): () => Promise<Present<F>> {
  return async () => {
    const { data, etag } = await getTagged<Stored>(path);
    return { fields: fieldsOf(data), etag };
  };
}

/** Resolves with the response, or with nothing if an edit changes nothing. If the person cancels, it rejects as `wasAborted` recognises. */
export function write<R = void>(change: PlainChange): Promise<R>;
export function write<F, R = unknown>(change: Edit<F>): Promise<R | undefined>;
export async function write<F, R>(change: PlainChange | Edit<F>): Promise<R | undefined> {
  const confirmed = new Set<string>();
  if (!("read" in change)) return confirmAndSend<R>(change, confirmed);

  let { loaded, edited } = change;
  for (let attempt = 1; ; attempt++) {
    const present = await change.read().catch((error) => (error instanceof ProblemError && error.status === 404 ? null : Promise.reject(error)));
    if (!present) {
      if (!change.restore) throw new Error(`The ${change.subject} was removed or renamed while you were editing. Nothing was saved.`);
      await questions.ask({ kind: "removed", subject: change.subject });
      return confirmAndSend<R>({ ...change, request: change.restore(edited), isNew: true }, confirmed);
    }
    const { conflicts } = merge(loaded, edited, present.fields, change.rules);
    const shown = conflicts.map((conflict) => describeConflict(conflict, change));
    const winner = shown.length > 0 ? await questions.ask({ kind: "conflicts", subject: change.subject, conflicts: shown }) : "mine";
    // The next attempt starts from here, so that it does not ask about the same conflict again.
    [loaded, edited] = [present.fields, merge(loaded, edited, present.fields, change.rules, winner).merged];
    if (isSame(loaded, edited)) return undefined;
    try {
      return await confirmAndSend<R>({ ...change, request: change.request(edited, loaded), etag: present.etag, isNew: present.isNew }, confirmed);
    } catch (error) {
      if (!isOutdated(error) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/** Adds or edits a definition that a `PUT` to `path` stores as a whole. `loaded` is absent for a new one. */
export function writeDefinition<Stored, F>(
  { path, fieldsOf, loaded, ...change }: { path: string; fieldsOf: (stored: Stored) => F; loaded: Stored | null } & Omit<Edit<F>, "loaded" | "read" | "request">,
): Promise<Stored | undefined> {
  const request = (body: F): ChangeRequest => ({ method: "PUT", path, body });
  if (!loaded) return write<Stored>({ ...change, request: request(change.edited), isNew: true });
  return write<F, Stored>({ ...change, loaded: fieldsOf(loaded), read: readFields(path, fieldsOf), request, restore: request });
}

/** Whether a write failed because the object is not the one that was read. */
export function isOutdated(error: unknown): boolean {
  return error instanceof ProblemError && error.status === PRECONDITION_FAILED;
}

/** What a request would do; `null` if the node does not tell in time. */
export async function readConsequences({ method, path, body }: ChangeRequest, preview?: Common["preview"]): Promise<Consequences | null> {
  if (preview === false) return NO_CONSEQUENCES;
  const signal = AbortSignal.timeout(PREVIEW_MS_MAX);
  try {
    return await (preview?.(signal) ?? post<Consequences>("/previews", { method, path: `/api/v1${path}`, body } satisfies PlannedRequest, { signal }));
  } catch (error) {
    return error instanceof ProblemError && INVALID.includes(error.status) ? NO_CONSEQUENCES : null;
  }
}

/** `confirmed` has the consequences that the person accepted in earlier attempts. */
async function confirmAndSend<R>(change: PlainChange, confirmed: Set<string>): Promise<R> {
  const { subject, action = "Save", request, isShown, isNew, etag, shownWarnings = [] } = change;
  const consequences = await readConsequences(request, change.preview);
  const items = consequences?.items;
  const hasUnseen = items?.some((item) => !confirmed.has(item.text) && !isShown?.(item));
  if (!consequences || (consequences.needs_confirmation && hasUnseen)) {
    await questions.ask({ kind: "consequences", subject, action, items });
    for (const { text } of items ?? []) confirmed.add(text);
  }
  const headers: Record<string, string> = isNew ? { "if-none-match": "*" } : etag ? { "if-match": etag } : {};
  return call<R>(request.method, withQuery(request.path, request.query), request.body, { headers, shownWarnings: shownWarnings === "all" ? "all" : [...shownWarnings, ...confirmed] });
}

function describeConflict<F>({ path, mine, theirs }: Conflict, { labels, show }: Edit<F>): ShownConflict {
  const [name = "", ...below] = path;
  const text = (value: unknown) => show?.(path, value) ?? valueText(value);
  return { field: [labels?.[name as keyof F] ?? words(name), ...below].join(": "), mine: text(mine), theirs: text(theirs) };
}

function valueText(value: unknown): string {
  if (value == null || value === "") return "not set";
  if (typeof value === "boolean") return value ? "yes" : "no";
  if (Array.isArray(value)) return value.map(valueText).join(", ") || "none";
  return typeof value === "object" ? Object.entries(value).map(([name, inner]) => `${words(name)}: ${valueText(inner)}`).join("; ") : String(value);
}
