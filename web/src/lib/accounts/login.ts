// An OAuth login at a service: the browser leaves Troupe and comes back to "My accounts".
import { moment } from "../format";
import type { ServerAccount } from "../types";
import { accounts } from "./api";

export type PendingLogin = {
  server: string;
  /** When the credentials were last renewed before the login. */
  renewedAt: string | null;
  /** The conversation to return to. */
  chat: string | null;
};

const KEY = "account-login";

/** Goes to the page of the authorization server. */
export async function leaveToLogIn(account: ServerAccount, chat: string | null): Promise<void> {
  const { url } = await accounts.logIn(account.server, null);
  if (!url) return;
  const pending: PendingLogin = { server: account.server, renewedAt: account.renewed_at ?? null, chat };
  sessionStorage.setItem(KEY, JSON.stringify(pending));
  location.href = url;
}

/** The login for which the browser left, once. */
export function takePendingLogin(): PendingLogin | null {
  const kept = sessionStorage.getItem(KEY);
  sessionStorage.removeItem(KEY);
  return kept === null ? null : (JSON.parse(kept) as PendingLogin);
}

/** Whether the account has received credentials since the login began. */
export function isComplete(login: PendingLogin, account: ServerAccount): boolean {
  return account.is_connected && (account.renewed_at ?? null) !== login.renewedAt;
}

/** The warning for a login without a refresh token. */
export function renewalWarning(login: { cannot_renew?: boolean; ends_at?: string | null } | undefined): string | null {
  if (!login?.cannot_renew) return null;
  return `The login cannot be renewed. Log in again when it ends${login.ends_at ? ` (${moment(login.ends_at)})` : ""}.`;
}
