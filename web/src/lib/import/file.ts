// Importing servers from the text of a file, whose format the node recognises.
import { type CallOptions, post } from "../api";
import { write } from "../changes/write";
import { START_MS_MAX } from "../registry";
import type { Consequences, ImportReport } from "../types";

/** `replace` names the servers from other sources that the file may replace. */
type Import = { content: string; sandbox: boolean; replace?: string[] };

/** What an import would do. */
export function checkImport(source: Import, options?: CallOptions): Promise<ImportReport> {
  return post<ImportReport>("/servers/import", { ...source, dry_run: true }, options);
}

/** Asks first if servers would be replaced. A chosen replacement is checked as by `checkedPatch`. */
export function importServers(source: Import, callers: string[] = []): Promise<ImportReport> {
  return write<ImportReport>({
    subject: "registry",
    action: "Replace",
    request: { method: "POST", path: "/servers/import", query: { wait_ms: source.replace ? START_MS_MAX : undefined, share: callers.join() }, body: source },
    preview: async (signal) => replacementsIn(await checkImport(source, { signal })),
  });
}

function replacementsIn({ updated_names = [], notes }: ImportReport): Consequences {
  const items = updated_names.flatMap((server) => [
    { kind: "deletion" as const, text: `the file replaces the server ${server}, and the secrets that only its present definition uses are deleted` },
    ...notes.filter(({ name }) => name === server).map(({ note }) => ({ kind: "warning" as const, text: `${server}: ${note}` })),
  ]);
  return { needs_confirmation: items.length > 0, items };
}
