<script lang="ts">
  // One row for each call: the running ones, then the newest. With `conditions`, the latest calls inside another page.
  import { fits, LONG_PERIODS, mergedFailures, rangeOf, statusOf, WITHOUT_RESULT } from "$lib/access/calls";
  import { here } from "$lib/address";
  import { del, get, path, type Query, withQuery } from "$lib/api";
  import { callHref, callsHref, clientHref, filter, withFailed } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { since } from "$lib/console/history.svelte";
  import { nameText } from "$lib/console/names";
  import { serverLinks } from "$lib/console/server-links.svelte";
  import { duration, moment } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { param } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { CallInFlight, CallRecord, CallRecordPage, ClientSummary, Page } from "$lib/types";
  import Empty from "../../../components/Empty.svelte";
  import Loaded from "../../../components/Loaded.svelte";
  import StatusBadge from "../../../components/StatusBadge.svelte";
  import Pages from "../Pages.svelte";
  import Unanswered from "../Unanswered.svelte";
  import CallCause from "./CallCause.svelte";
  import CallSearch from "./CallSearch.svelte";

  /** With `failingSince`, the ended calls are those without result from that time on. */
  let { conditions, failingSince, limit = 50 }: { conditions?: { server?: string; tool?: string; client?: string }; failingSince?: string; limit?: number } = $props();

  /** The cursor of the first page. With a cursor, the audit log gets one entry for a search, and not one for each update. */
  const NEWEST = "7ZZZZZZZZZZZZZZZZZZZZZZZZZ";
  const hrefOf = serverLinks();
  let isFollowing = $state(true);

  const isSearch = $derived(!conditions && (param("caller") !== "" || param("tool") !== "" || param("period") in LONG_PERIODS));
  /** Whole records have users, and are audited. Only a search reads them, and auditors, who have no other way. */
  const isWhole = $derived(session.readsRecords && (isSearch || !session.may("operator")));
  const cursor = $derived(conditions ? "" : param("cursor"));
  /** Asked anew for each request, because a period ends now. */
  function query(): Record<string, string | undefined> {
    if (conditions) return { server: conditions.server, tool: conditions.tool, caller: conditions.client };
    const { client, period_s: _, until, ...others } = filter();
    const range = isWhole && param("period") in LONG_PERIODS ? rangeOf(param("period"), param("from"), param("to"), Date.now()) : { since: since(), until };
    return withFailed({ ...others, caller: param("caller") || client, since: range.since ?? undefined, until: range.until ?? undefined });
  }
  const exportHref = () => here(`/api/v1${withQuery("/call-records/export", query())}`);
  const everyMs = () => (isFollowing && !cursor ? 3_000 : null);

  const ended = polled(everyMs, async (signal) => {
    const read = (more?: Query) => get<CallRecordPage>(isWhole ? "/call-records" : "/call-history/calls", { ...query(), ...more, limit, cursor: cursor || NEWEST }, { signal });
    if (!failingSince) return read();
    return mergedFailures(await Promise.all(WITHOUT_RESULT.map((outcome) => read({ outcome, since: failingSince }))), limit);
  });
  const running = polled(everyMs, async (signal) => {
    const { server, tool, caller, node, outcome, failed, until } = query();
    if (outcome || failed || until || cursor || !session.may("operator")) return [];
    const isWanted = (call: CallInFlight) => fits(server, call.server) && fits(tool, call.name, `${call.server}__${call.name}`) && fits(node, call.node);
    const found = (await get<Page<CallInFlight>>("/calls", undefined, { signal })).items.filter(isWanted);
    const names = caller && found.length > 0 ? await namesOf(caller, signal) : [];
    return found.filter(({ principal }) => fits(caller, principal) || names.includes(principal ?? "")).slice(0, limit);
  });
  const calls = $derived<(CallInFlight | CallRecord)[]>([...(running.data ?? []), ...(ended.data?.items ?? [])]);

  /** A running call has the name of its key or account, but not its user. */
  async function namesOf(caller: string, signal: AbortSignal): Promise<string[]> {
    const client = /^(user|key):/.test(caller) ? caller : `user:${caller}`;
    return (await get<ClientSummary>(path`/users/${client}/summary`, undefined, { signal })).counted_as;
  }
  function cancel({ id, node, long_call }: CallInFlight) {
    del(long_call ? path`/calls/${long_call}` : withQuery(path`/calls/${String(id)}`, { node })).then(running.read, (error) => toasts.failed("Call not cancelled", error));
  }
</script>

<div class="panel-head">
  <h2 class={["mr-auto", !conditions && "max-sm:w-full"]}>{failingSince ? "Latest calls without result" : conditions ? "Latest calls" : "Calls, newest first"}</h2>
  {#if conditions}
    <a class="link text-xs" href={callsHref({ ...conditions, period: "7d" })}>All calls</a>
  {:else}
    {#if session.readsRecords}<a class="btn btn-small" href={exportHref()} onclick={({ currentTarget }) => (currentTarget.href = exportHref())} download="call-records.jsonl">Export as JSON lines</a>{/if}
    <button type="button" class="btn btn-small" onclick={() => (isFollowing = !isFollowing)}>{isFollowing ? "Pause updates" : "Resume updates"}</button>
  {/if}
</div>
{#if session.readsRecords && !conditions}<CallSearch />{/if}
{#if calls.length > 0}
  <table class="table" aria-label="Calls">
    <thead><tr><th scope="col" class="max-md:hidden">Time</th><th scope="col">Call</th><th scope="col" class="max-md:hidden">Server</th><th scope="col" class="max-md:hidden">Client</th>{#if cluster.several}<th scope="col" class="max-md:hidden">Received by</th>{/if}<th scope="col">Outcome</th><th scope="col" class="num">Duration</th></tr></thead>
    <tbody>
      {#each calls as call ("outcome" in call ? `${call.node} ${call.id}` : (call.long_call ?? `${call.node} ${call.id}`))}
        {const [at, ms] = $derived("outcome" in call ? ([call.at, call.duration_us / 1000] as const) : ([call.since, call.age_ms] as const))}
        {const time = $derived(moment(at))}
        {const server = $derived(nameText(call.server, "server"))}
        {const title = $derived(`${server} · ${call.name ?? call.method}`)}
        {const href = $derived("outcome" in call ? callHref(call.id) : call.correlation_id && withQuery(`#/console/traces/${call.correlation_id}`, { at }))}
        {const user = $derived("outcome" in call && call.user !== call.principal ? call.user : undefined)}
        <tr>
          <td class="text-muted tabular-nums max-md:hidden">{time}</td>
          <td class="wrap-anywhere">
            {#if href}<a class="hover:text-accent font-medium" {href} aria-label={title}>{call.name ?? call.method}</a>{:else}{call.name ?? call.method}{/if}
            <p class="text-muted text-xs md:hidden">{time} · {server} · {user ?? call.principal ?? "Troupe"}</p>
            {#if "outcome" in call}<CallCause {call} />{/if}
          </td>
          <td class="wrap-anywhere max-md:hidden">{#if hrefOf(call.server)}<a class="hover:text-accent" href={hrefOf(call.server)}>{server}</a>{:else}{server}{/if}</td>
          <td class="wrap-anywhere max-md:hidden">
            {#if call.principal}<a class="hover:text-accent" href={clientHref(call.principal)}>{call.principal}</a>{:else}Troupe{/if}
            {#if user}<span class="text-muted text-xs">of {user}</span>{/if}
          </td>
          {#if cluster.several}<td class="text-muted max-md:hidden">{cluster.formerNameOf(call.node)}</td>{/if}
          <td>
            <StatusBadge status={"outcome" in call ? statusOf(call) : (call.state ?? "running")} bare />
            {#if !("outcome" in call) && call.progress}<span class="text-muted text-xs tabular-nums">{call.progress.progress}{call.progress.total ? ` of ${call.progress.total}` : ""}</span>{/if}
            {#if !("outcome" in call)}<button type="button" class="btn btn-small btn-danger md:ml-2" aria-label="Cancel {title}" onclick={() => cancel(call)}>Cancel</button>{/if}
          </td>
          <td class="num">{"outcome" in call && statusOf(call) === "outcome_unknown" ? "unknown" : duration(ms)}</td>
        </tr>
      {/each}
    </tbody>
  </table>
{/if}
<Loaded resource={ended}>
  {#snippet children({ unanswered, next_cursor })}
    {#if calls.length === 0}<Empty title={next_cursor ? "No match among the latest calls" : conditions ? "No recent calls" : "No calls in this period"} />{/if}
    <Unanswered nodes={unanswered} what="calls" />
    {#if !conditions}<Pages next={next_cursor} />{/if}
  {/snippet}
</Loaded>
