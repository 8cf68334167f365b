<script lang="ts">
  // One row for each call: the running ones, then the newest.
  import { statusOf } from "$lib/access/calls";
  import { del, get, path, withQuery } from "$lib/api";
  import { filter, tabHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { since } from "$lib/console/history.svelte";
  import { duration, timeOrMoment } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { param } from "$lib/query";
  import { toasts } from "$lib/toasts.svelte";
  import type { CallInFlight, CallRecord, CallRecordPage, Page } from "$lib/types";
  import Empty from "../../../components/Empty.svelte";
  import Loaded from "../../../components/Loaded.svelte";
  import StatusBadge from "../../../components/StatusBadge.svelte";
  import Pages from "../Pages.svelte";
  import Unanswered from "../Unanswered.svelte";
  import CallCause from "./CallCause.svelte";

  const RUNNING_MAX = 50;
  let isFollowing = $state(true);
  const everyMs = () => (isFollowing && !param("cursor") ? 3_000 : null);

  const ended = polled(everyMs, (signal) => {
    const { client: caller, period_s: _, ...conditions } = filter();
    return get<CallRecordPage>("/call-history/calls", { ...conditions, caller, since: since(), cursor: param("cursor") }, { signal });
  });
  const running = polled(everyMs, async (signal) => {
    const { server, tool, client, node, outcome, until } = filter();
    if (outcome || until || param("cursor")) return [];
    const fits = (call: CallInFlight) => [[server, call.server], [tool, call.name], [client, call.principal], [node, call.node]].every(([wanted, value]) => !wanted || wanted === value);
    return (await get<Page<CallInFlight>>("/calls", undefined, { signal })).items.filter(fits).slice(0, RUNNING_MAX);
  });
  const calls = $derived<(CallInFlight | CallRecord)[]>([...(running.data ?? []), ...(ended.data?.items ?? [])]);

  function cancel({ id, node, long_call }: CallInFlight) {
    del(long_call ? path`/calls/${long_call}` : withQuery(path`/calls/${String(id)}`, { node })).then(running.read, (error) => toasts.failed("Call not cancelled", error));
  }
</script>

<div class="panel-head">
  <h2>Calls, newest first</h2>
  <button type="button" class="btn btn-small ml-auto" onclick={() => (isFollowing = !isFollowing)}>{isFollowing ? "Pause updates" : "Resume updates"}</button>
</div>
{#if calls.length > 0}
  <table class="table" aria-label="Calls">
    <thead><tr><th scope="col" class="max-md:hidden">Time</th><th scope="col">Call</th><th scope="col" class="max-md:hidden">Client</th><th scope="col" class="max-md:hidden">Node</th><th scope="col">Outcome</th><th scope="col" class="num">Duration</th></tr></thead>
    <tbody>
      {#each calls as call ("outcome" in call ? `${call.node} ${call.id}` : (call.long_call ?? `${call.node} ${call.id}`))}
        {@const [at, ms] = "outcome" in call ? ([call.at, call.duration_us / 1000] as const) : ([call.since, call.age_ms] as const)}
        {@const time = timeOrMoment(at, Date.now())}
        {@const title = `${call.server} · ${call.name ?? call.method}`}
        <tr>
          <td class="text-muted tabular-nums max-md:hidden">{time}</td>
          <td class="wrap-anywhere">
            {#if call.correlation_id}<a class="hover:text-accent font-medium" href={withQuery(`#/console/traces/${call.correlation_id}`, { at })}>{title}</a>{:else}{title}{/if}
            <p class="text-muted text-xs md:hidden">{time} {call.principal}</p>
            {#if "outcome" in call}<CallCause {call} />{/if}
          </td>
          <td class="wrap-anywhere max-md:hidden">{#if call.principal}<a class="hover:text-accent" href={tabHref("calls", { client: call.principal })}>{call.principal}</a>{:else}Troupe{/if}</td>
          <td class="text-muted max-md:hidden">{cluster.nameOf(call.node)}</td>
          <td>
            <StatusBadge status={"outcome" in call ? statusOf(call) : (call.state ?? "running")} bare />
            {#if !("outcome" in call) && call.progress}<span class="text-muted text-xs tabular-nums">{call.progress.progress}{call.progress.total ? ` of ${call.progress.total}` : ""}</span>{/if}
            {#if !("outcome" in call)}<button type="button" class="btn btn-small btn-danger md:ml-2" aria-label="Cancel {title}" onclick={() => cancel(call)}>Cancel</button>{/if}
          </td>
          <td class="num">{duration(ms)}</td>
        </tr>
      {/each}
    </tbody>
  </table>
{/if}
<Loaded resource={ended}>
  {#snippet children({ unanswered, next_cursor })}
    {#if calls.length === 0}<Empty title={next_cursor ? "No match among the latest calls" : "No calls in this period"} />{/if}
    <Unanswered nodes={unanswered} what="calls" />
    <Pages next={next_cursor} />
  {/snippet}
</Loaded>
