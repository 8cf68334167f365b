// The form of a process's sandbox and idle stop, and its permissions. Pure.
import type { InstalledPackage, Sandbox, SandboxChange } from "./types";

export type Kind = "read" | "write" | "host";
export type Permission = { kind: Kind; value: string };
/** `permissions` has one path or host in each line. */
export type ProcessForm = { isSandboxed: boolean; permissions: Record<Kind, string>; idleMinutes: number | null };
export type PermissionLists = Record<(typeof LISTS)[Kind], string[]>;

const LISTS = { read: "allow_read", write: "allow_write", host: "allow_hosts" } as const;
const KINDS = Object.keys(LISTS) as Kind[];
const MINUTE_MS = 60_000;

export const PERMISSION_TEXTS: Record<Kind, string> = { read: "Read", write: "Read and write", host: "Connect to" };
export const CLOSED: Sandbox = { allow_read: [], allow_write: [], allow_hosts: [] };

export function permissionsOf(sandbox: Sandbox): Permission[] {
  return KINDS.flatMap((kind) => (sandbox[LISTS[kind]] ?? []).map((value) => ({ kind, value })));
}

export function permissionListsOf({ allow_read = [], allow_write = [], allow_hosts = [] }: Sandbox): PermissionLists {
  return { allow_read, allow_write, allow_hosts };
}

export function processFormOf(sandbox?: Sandbox | null, idleStopMs?: number | null): ProcessForm {
  const text = (kind: Kind) => sandbox?.[LISTS[kind]]?.join("\n") ?? "";
  return { isSandboxed: sandbox != null, permissions: { read: text("read"), write: text("write"), host: text("host") }, idleMinutes: idleStopMs ? idleStopMs / MINUTE_MS : null };
}

const lines = (text: string) => text.split("\n").map((line) => line.trim()).filter(Boolean);

export function processFields({ isSandboxed, permissions, idleMinutes }: ProcessForm): { sandbox: PermissionLists | null; idle_stop_ms: number } {
  const sandbox = { allow_read: lines(permissions.read), allow_write: lines(permissions.write), allow_hosts: lines(permissions.host) };
  return { sandbox: isSandboxed ? sandbox : null, idle_stop_ms: Math.round((idleMinutes ?? 0) * MINUTE_MS) };
}

/** The fields of a request that turn the settings of `before` into those of `form`. */
export function processChange(form: ProcessForm, before: ProcessForm): { sandbox?: SandboxChange; idle_stop_ms?: number } {
  const isSame = form.isSandboxed === before.isSandboxed && KINDS.every((kind) => form.permissions[kind] === before.permissions[kind]);
  const allowed = processFields(form).sandbox;
  const sandbox = allowed ? { ...allowed, disallow: [...new Set(KINDS.flatMap((kind) => lines(before.permissions[kind])))] } : { enabled: false };
  return { ...(!isSame && { sandbox }), ...(form.idleMinutes !== before.idleMinutes && { idle_stop_ms: processFields(form).idle_stop_ms }) };
}

export function allowing({ kind, value }: Permission): SandboxChange {
  return { [LISTS[kind]]: [value] };
}

export function packageInWords({ name, version, libraries_as_of, date_source = "unknown", newer_version }: InstalledPackage): string {
  const date = libraries_as_of?.slice(0, 10);
  const libraries = {
    unknown: "libraries of an unknown date",
    given: `libraries as of ${date}`,
    minimum_age: `libraries as of ${date}`,
    named_version: `libraries as of its release on ${date}`,
    fallback: `libraries as of its release on ${date}, because it crashed with newer ones`,
    tool_settings: "libraries as of the date in the settings of npm or uv",
    no_dates: "the newest libraries, because the registry gives no release dates",
    lock_file: "the libraries of its lock file",
  }[date_source];
  const passedOver = newer_version ? ` Version ${newer_version} is newer, and was passed over.` : "";
  return `${version ? `${name} ${version}` : "A package from a URL"}, with ${libraries}.${passedOver}`;
}
