// Calls that failed because the caller has not connected an account at the server. Pure.
import type { Problem, ServerAccount, ToolCall } from "../types";

export const ACCOUNT_NEEDED = "T3018";

/** The server at which such an error asks for an account. */
export function serverOfAccount({ requires }: Pick<Problem, "requires">): string | null {
  return requires?.kind === "account" ? requires.server : null;
}

/** The servers at which these calls required an account. */
export function serversWithoutAccount(calls: Pick<ToolCall, "server" | "problem">[]): string[] {
  const servers = calls.flatMap(({ server, problem }) => (problem?.code === ACCOUNT_NEEDED ? [serverOfAccount(problem) ?? server] : []));
  return [...new Set(servers)];
}

/** Whether the account has received credentials since this time. Older credentials may have been revoked. */
export function isConnectedSince(account: ServerAccount, time: string): boolean {
  return account.is_connected && Date.parse(account.renewed_at ?? "") > Date.parse(time);
}
