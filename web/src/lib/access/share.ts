// The callers with whom new servers are shared.
import { toasts } from "../toasts.svelte";
import { accessRules, groups, keys, users } from "./api";
import type { Known } from "./known";
import { bareNameProblem, callersOf, withPrefixes } from "./rules";

export class ShareError extends Error {
  constructor(readonly problem: string) {
    super(`Share with: ${problem}`);
  }
}

/** What is wrong with the first caller that does not exist. Clients have no list. */
export function shareProblem(callers: readonly string[], known: Known): string | undefined {
  const existing = new Set(callersOf(known));
  const unknown = callers.find((caller) => !existing.has(caller) && !/^client:./.test(caller));
  if (unknown === undefined) return undefined;
  if (unknown.includes(":")) return `“${unknown}” does not exist. Check the name.`;
  const isAmbiguous = ["user", "group", "key"].some((kind) => existing.has(`${kind}:${unknown}`));
  return isAmbiguous ? bareNameProblem([unknown], known) : `No user, group or key is named “${unknown}”. Check the name.`;
}

/** The callers with their prefixes. Rejects an unknown one in the words of the form. */
export async function checkShare(names: readonly string[]): Promise<string[]> {
  if (names.length === 0) return [];
  const namesOf = (items: { name: string }[]) => items.map(({ name }) => name);
  const [userList, groupList, keyList] = await Promise.all([users.list(), groups.list(), keys.list()]);
  const known = { users: namesOf(userList), groups: namesOf(groupList), keys: namesOf(keyList), servers: [] };
  const callers = withPrefixes(names, known);
  const problem = shareProblem(callers, known);
  if (problem) throw new ShareError(problem);
  return callers;
}

/** During an upgrade, a node of the last release adds a server and ignores its callers. */
export async function warnIfUnshared(servers: readonly string[], callers: readonly string[]): Promise<void> {
  if (callers.length === 0) return;
  const rules = await accessRules.list().catch((error: unknown) => toasts.failed("The new rules could not be checked", error));
  if (!rules) return;
  const sharing = rules.filter((rule) => rule.effect === "allow" && callers.every((caller) => rule.callers.includes(caller)));
  const unshared = servers.filter((server) => !sharing.some((rule) => rule.servers.includes(server)));
  if (unshared.length > 0) toasts.failed(`Not shared: ${unshared.join(", ")}`, "the node has added no rule. Add one under Access rules.");
}
