// The node's HTTP API as typed calls. Knows paths and errors; holds no state. The session is an HttpOnly cookie,
// so there is no credential here to keep.
import { here } from "./address";
import type { Problem } from "./types";

export const NO_RESPONSE = "No response from Troupe. Check the connection, or try again in a moment.";

/** An answer that was not a success; the message is the node's own explanation. */
export class ProblemError extends Error {
  constructor(
    readonly status: number,
    message: string,
    readonly code?: string,
    readonly correlationId?: string,
    readonly type?: string,
    readonly sandboxRefusal?: Problem["sandbox_refusal"],
    readonly requires?: Problem["requires"],
    readonly reason?: Problem["reason"],
    readonly failure?: Problem["failure"],
  ) {
    super(message);
    this.name = "ProblemError";
  }
}

export type Query = Record<string, string | number | boolean | null | undefined>;
export type CallOptions = {
  signal?: AbortSignal;
  headers?: Record<string, string>;
  /** Warnings that the page already shows, so that the response's copy of them raises no notice. */
  shownWarnings?: readonly string[] | "all";
  /** As for `JSON.parse`. */
  reviver?: (key: string, value: unknown) => unknown;
};

type Listener = () => void;
let onUnauthorized: Listener = () => {};

/** Sets what runs when the session has ended. */
export function whenUnauthorized(listener: Listener): void {
  onUnauthorized = listener;
}

let onForbidden: Listener = () => {};

/** Sets what runs when a request is refused, which may be due to a new role. */
export function whenForbidden(listener: Listener): void {
  onForbidden = listener;
}

/** These withdraw nothing, so a person who chats is not told each time that a node is down. */
const EVERYDAY_ADDITIONS = ["/api/v1/login", "/api/v1/conversations", "/api/v1/documents", "/api/v1/screen"];

let onUnconfirmed: (nodes: string) => void = () => {};

/** Sets what runs when nodes have not confirmed a change. */
export function whenUnconfirmed(listener: (nodes: string) => void): void {
  onUnconfirmed = listener;
}

let onWarning: (text: string) => void = () => {};

/** Sets what runs for each mistake in the setup that a change has caused. */
export function whenWarned(listener: (text: string) => void): void {
  onWarning = listener;
}

export function get<T>(path: string, query?: Query, options?: CallOptions): Promise<T> {
  return call<T>("GET", withQuery(path, query), undefined, options);
}
/** An object with its ETag, for `If-Match`. */
export async function getTagged<T>(path: string, options?: CallOptions): Promise<{ data: T; etag?: string }> {
  const response = await request("GET", `/api/v1${path}`, undefined, options);
  // A proxy that compresses the response marks the tag as weak.
  return { data: (await response.json()) as T, etag: response.headers.get("etag")?.replace(/^W\//, "") };
}
export function post<T>(path: string, body: unknown = {}, options?: CallOptions): Promise<T> {
  return call<T>("POST", path, body, options);
}
export function put<T>(path: string, body: unknown, options?: CallOptions): Promise<T> {
  return call<T>("PUT", path, body, options);
}
export function patch<T>(path: string, body: unknown, options?: CallOptions): Promise<T> {
  return call<T>("PATCH", path, body, options);
}
export function del<T>(path: string, options?: CallOptions): Promise<T> {
  return call<T>("DELETE", path, undefined, options);
}

/** A path whose parts are escaped: path`/servers/${name}`. */
export function path(parts: TemplateStringsArray, ...values: string[]): string {
  return String.raw({ raw: parts }, ...values.map(encodeURIComponent));
}

export function withQuery(path: string, query?: Query): string {
  if (!query) return path;
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value != null && value !== "") search.set(name, String(value));
  }
  const text = search.toString();
  return text ? `${path}?${text}` : path;
}

export async function call<T>(method: string, path: string, body: unknown, options?: CallOptions): Promise<T> {
  const response = await request(method, `/api/v1${path}`, body, options);
  if (response.status === 204) return undefined as T;
  const text = await response.text();
  return (text ? JSON.parse(text, options?.reviver) : undefined) as T;
}

/** A file is sent as it is, any other body as JSON. */
export async function request(method: string, path: string, body: unknown, options?: CallOptions): Promise<Response> {
  const headers: Record<string, string> = { accept: "application/json", ...options?.headers };
  if (body !== undefined) headers["content-type"] = body instanceof Blob ? "application/octet-stream" : "application/json";
  let response: Response;
  try {
    response = await fetch(here(path), {
      method,
      headers,
      body: body === undefined || body instanceof Blob ? body : JSON.stringify(body),
      signal: options?.signal,
      credentials: "same-origin",
    });
  } catch (error) {
    if (options?.signal?.aborted) throw error;
    throw new ProblemError(0, NO_RESPONSE);
  }
  if (!response.ok) {
    if (response.status === 401 && path !== "/api/v1/login") onUnauthorized();
    if (response.status === 403 && path !== "/api/v1/me") onForbidden();
    throw await problemOf(response);
  }
  const unconfirmed = response.headers.get("troupe-unconfirmed-nodes");
  if (unconfirmed && !(method === "POST" && EVERYDAY_ADDITIONS.includes(path.replace(/\?.*/, "")))) onUnconfirmed(unconfirmed);
  for (const encoded of response.headers.get("troupe-warning")?.split(",") ?? []) {
    const text = decodeURIComponent(encoded.trim());
    // The header has only the beginning of a long warning.
    const isShown = options?.shownWarnings === "all" || options?.shownWarnings?.some((shown) => shown === text || (text.endsWith("…") && shown.startsWith(text.slice(0, -1))));
    if (!isShown) onWarning(text);
  }
  return response;
}

/** Explanations for error responses of a reverse proxy, which are no problem documents. */
const PROXY_ANSWERS: Record<number, string> = {
  413: "The reverse proxy in front of Troupe refuses uploads of this size. Ask the proxy's administrator to raise the limit.",
  502: "The reverse proxy cannot reach Troupe. Try again in a moment.",
  504: "The reverse proxy in front of Troupe timed out. Ask the proxy's administrator to raise the timeout.",
};

/** The error in an unsuccessful response. */
export async function problemOf(response: Response): Promise<ProblemError> {
  const correlationId = response.headers.get("x-correlation-id") ?? undefined;
  try {
    const body = (await response.json()) as Partial<Problem>;
    const message = body.detail || body.title || response.statusText;
    return new ProblemError(response.status, message, body.code, body.correlation_id ?? correlationId, body.type, body.sandbox_refusal, body.requires, body.reason, body.failure);
  } catch {
    const message = PROXY_ANSWERS[response.status] ?? `${response.status} ${response.statusText}`.trim();
    return new ProblemError(response.status, message, undefined, correlationId);
  }
}

export function isForbidden(error: unknown): boolean {
  return error instanceof ProblemError && error.status === 403;
}

/** Whether the person or the page itself cancelled the request. */
export function wasAborted(error: unknown): boolean {
  return error instanceof DOMException && error.name === "AbortError";
}
