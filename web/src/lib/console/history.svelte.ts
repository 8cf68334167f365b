// The history and the events that the filter in the address selects.
import { get, type Query } from "$lib/api";
import { polled } from "$lib/polled.svelte";
import type { CallHistory, ClusterEventPage } from "$lib/types";
import { filter, PERIODS_S, withFailed } from "./addresses";
import { cluster } from "./cluster.svelte";

export function watchHistory(conditions: () => Query = () => ({})) {
  const everyMs = () => (filter().period_s > PERIODS_S["1h"] ? 30_000 : 3_000);
  return polled(everyMs, (signal) => get<CallHistory>("/call-history", { ...withFailed(filter()), ...conditions() }, { signal }));
}

export function since(): string {
  const { until, period_s } = filter();
  return new Date((Date.parse(until) || Date.now()) - period_s * 1000).toISOString();
}

export function watchEvents(conditions: () => Query) {
  const subject = $derived(filter().server || cluster.nameOf(filter().node));
  return polled(1_000, (signal) => get<ClusterEventPage>("/events", { subject, until: filter().until, ...conditions() }, { signal }));
}
