// The API of users, groups, keys, access rules, limits and call records: paths and types in one place.
import { type CallOptions, del, get, path, post } from "../api";
import type {
  AccessChange,
  AccessDefault,
  AccessExplanation,
  AccessImpact,
  AccessMatrix,
  AccessQuestion,
  AccessRule,
  CallerLimit,
  CreatedKey,
  KeyInfo,
  KeyRevocation,
  ListedGroup,
  ListedLimit,
  ListedUser,
  NewKey,
  NewKeyRevocation,
  NewUser,
  Page,
  ServerCallers,
  User,
  UserInvitation,
} from "../types";

/** Items on the largest page of the API. */
const PAGE_ITEMS_MAX = 500;
const PAGES_MAX = 40;

/** All items of a list, at most 20,000. */
export async function readAll<T>(list: string, options?: CallOptions): Promise<T[]> {
  const items: T[] = [];
  let cursor: string | undefined;
  for (let page = 0; page < PAGES_MAX; page++) {
    const next = await get<Page<T>>(list, { limit: PAGE_ITEMS_MAX, cursor }, options);
    items.push(...next.items);
    cursor = next.next_cursor ?? undefined;
    if (cursor === undefined) break;
  }
  return items;
}

export const users = {
  list: (options?: CallOptions) => readAll<ListedUser>("/users", options),
  read: (name: string, options?: CallOptions) => get<ListedUser>(path`/users/${name}`, undefined, options),
  add: (user: NewUser) => post<User>("/users", user),
  /** Makes the account that is a user of its own part of another user. */
  link: (name: string, account: string) => post<User>(path`/users/${name}/accounts`, { account }),
  unlink: (name: string, account: string) => del<User>(path`/users/${name}/accounts/${account}`),
  invite: (name: string) => post<UserInvitation>(path`/users/${name}/invitation`),
};

export const groups = {
  list: (options?: CallOptions) => readAll<ListedGroup>("/groups", options),
};

export const keys = {
  list: (options?: CallOptions) => readAll<KeyInfo>("/keys", options),
  add: (key: NewKey) => post<CreatedKey>("/keys", key),
  rotate: (id: string, overlap_ms: number) => post<CreatedKey>(path`/keys/${id}/rotate`, { overlap_ms }),
  revokeWithDescendants: (revocation: NewKeyRevocation, options?: CallOptions) => post<KeyRevocation>("/key-revocations", revocation, options),
};

export const accessRules = {
  list: (options?: CallOptions) => readAll<AccessRule>("/access/rules", options),
  /** Who may use a server, or `virtual/NAME`. */
  callers: (server: string, options?: CallOptions) => get<ServerCallers>("/access/callers", { server }, options),
  explain: (question: AccessQuestion) => post<AccessExplanation>("/access/explain", question),
  /** Who would gain and who would lose access. Changes nothing. */
  preview: (change: AccessChange, options?: CallOptions) => post<AccessImpact>("/access/preview", change, options),
  /** What each group may use; with a caller, what this user or key may use. */
  matrix: (caller: string | undefined, options?: CallOptions) => get<AccessMatrix>("/access/matrix", { caller }, options),
  readDefault: (options?: CallOptions) => get<AccessDefault>("/access/default", {}, options),
};

export const limits = {
  list: (options?: CallOptions) => readAll<ListedLimit>("/limits", options),
  /** The limits that apply to a user; without one, to the caller. */
  usage: (user: string | undefined, options?: CallOptions) => readAll<CallerLimit>(user === undefined ? "/me/limits" : path`/users/${user}/limits`, options),
};
