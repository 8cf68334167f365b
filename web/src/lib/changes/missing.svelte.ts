// The names in the setup for which no object exists. All marks on a page share one request.
import { createSubscriber } from "svelte/reactivity";
import { get } from "../api";
import { poll } from "../poll";
import { FOLLOW_MS } from "../polled.svelte";
import { session } from "../session.svelte";
import type { MissingName } from "../types";

let all = $state.raw<MissingName[]>([]);

const follow = createSubscriber(() => {
  // A failed request is repeated at the next interval.
  const read = () => get<MissingName[]>("/missing-names").then((found) => (all = found), () => {});
  void read();
  const stop = poll(FOLLOW_MS, read);
  return () => {
    stop();
    all = [];
  };
});

/** The missing names in an object. They are kept up to date while a page reads them. */
export function missingNames(table: string, object: string): string[] {
  if (!session.readsRules) return [];
  follow();
  return [...new Set(all.filter((missing) => missing.table === table && missing.object === object).map(({ name }) => name))];
}
