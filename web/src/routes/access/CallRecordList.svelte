<script lang="ts">
  // The recorded calls. The address of the page holds the search, so that other pages can link to it.
  import Download from "@lucide/svelte/icons/download";
  import History from "@lucide/svelte/icons/history";
  import { untrack } from "svelte";
  import { link, push, router } from "svelte-spa-router";
  import { callRecords } from "$lib/access/api";
  import { callsAddress, filterOf, OUTCOMES, PERIODS, queryOf, statusOf } from "$lib/access/calls";
  import { NOTHING_KNOWN, readKnown } from "$lib/access/known";
  import { cluster } from "$lib/console/cluster.svelte";
  import { micros, moment } from "$lib/format";
  import { Resource } from "$lib/resource.svelte";
  import { scrollable } from "$lib/scrollable";
  import { toasts } from "$lib/toasts.svelte";
  import type { CallRecord, CallRecordPage, CallRecordQuery } from "$lib/types";
  import Empty from "../../components/Empty.svelte";
  import Loading from "../../components/Loading.svelte";
  import Problem from "../../components/Problem.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import ToolInput from "../../components/ToolInput.svelte";
  import CallDetails from "./CallDetails.svelte";

  const PAGE_SIZE = 50;
  /** Pages without a match that are skipped at once. */
  const EMPTY_PAGES_MAX = 20;
  const id = $props.id();
  const records = new Resource<CallRecordPage>();
  let filter = $state(filterOf(""));
  let query = $state.raw<CallRecordQuery>({});
  let known = $state.raw(NOTHING_KNOWN);
  let loadingMore = $state(false);
  let chosen = $state.raw<CallRecord | null>(null);
  const isFiltered = $derived(Object.keys(query).length > 0);

  // The names of nodes are needed only for the warning.
  $effect(() => {
    if (records.data?.unanswered?.length) untrack(cluster.read);
  });
  void readKnown().then((found) => (known = found));
  $effect(() => {
    filter = filterOf(router.querystring);
    untrack(read);
  });

  function read() {
    const asked = queryOf(filter, Date.now());
    query = asked;
    void records.load((signal) => find(asked, signal));
  }
  /** The next page that has a matching call. */
  async function find(asked: CallRecordQuery, signal?: AbortSignal): Promise<CallRecordPage> {
    let page = await callRecords.find({ ...asked, limit: PAGE_SIZE }, { signal });
    for (let skipped = 0; page.items.length === 0 && page.next_cursor !== undefined && skipped < EMPTY_PAGES_MAX; skipped++) {
      page = await callRecords.find({ ...asked, limit: PAGE_SIZE, cursor: page.next_cursor }, { signal });
    }
    return page;
  }
  async function more() {
    const current = records.data;
    if (!current?.next_cursor || loadingMore) return;
    loadingMore = true;
    try {
      const next = await find({ ...query, cursor: current.next_cursor });
      if (records.data === current) records.data = { ...next, items: [...current.items, ...next.items] };
    } catch (error) {
      toasts.failed("Could not load older calls", error);
    } finally {
      loadingMore = false;
    }
  }
  function search(event: SubmitEvent) {
    event.preventDefault();
    const address = callsAddress(filter);
    if (address === callsAddress(filterOf(router.querystring))) read();
    else void push(address);
  }
</script>

<section class="panel" aria-label="Call records" aria-busy={records.loading}>
  <div class="panel-head">
    <h2>Call records</h2>
    <p class="text-muted text-xs">All calls to tools, prompts and resources, newest first.</p>
    <a class="btn ml-auto" href={callRecords.exportUrl(query)} download="call-records.jsonl"><Download class="size-4" aria-hidden="true" />Export as JSON lines</a>
  </div>
  <form class="border-line grid grid-cols-2 items-end gap-3 border-b p-4 lg:grid-cols-[repeat(5,minmax(0,1fr))_auto]" onsubmit={search}>
    <div>
      <label class="label" for="{id}-caller">User or key</label>
      <input id="{id}-caller" class="field" list="{id}-callers" autocomplete="off" spellcheck="false" placeholder="all" bind:value={filter.caller} />
      <datalist id="{id}-callers">{#each new Set([...known.users, ...known.keys]) as name (name)}<option value={name}></option>{/each}</datalist>
    </div>
    <div>
      <label class="label" for="{id}-server">Server</label>
      <input id="{id}-server" class="field" list="{id}-servers" autocomplete="off" spellcheck="false" placeholder="all" bind:value={filter.server} />
      <datalist id="{id}-servers">{#each known.servers as name (name)}<option value={name}></option>{/each}</datalist>
    </div>
    <div>
      <label class="label" for="{id}-tool">Tool</label>
      <ToolInput id="{id}-tool" placeholder="all" bind:value={filter.tool} />
    </div>
    <div>
      <label class="label" for="{id}-outcome">Outcome</label>
      <select id="{id}-outcome" class="field" bind:value={filter.outcome}>
        <option value="">Any outcome</option>
        {#each Object.entries(OUTCOMES) as [value, text] (value)}<option {value}>{text}</option>{/each}
      </select>
    </div>
    <div>
      <label class="label" for="{id}-period">Time</label>
      <select id="{id}-period" class="field" bind:value={filter.period}>{#each Object.entries(PERIODS) as [value, { text }] (value)}<option {value}>{text}</option>{/each}</select>
    </div>
    {#if filter.period === "dates"}
      <div class="col-span-2 sm:col-span-1 lg:order-last lg:col-span-2">
        <label class="label" for="{id}-from">Start time</label>
        <input id="{id}-from" class="field" type="datetime-local" bind:value={filter.from} />
      </div>
      <div class="col-span-2 sm:col-span-1 lg:order-last lg:col-span-2">
        <label class="label" for="{id}-to">End time</label>
        <input id="{id}-to" class="field" type="datetime-local" bind:value={filter.to} />
      </div>
    {/if}
    <button type="submit" class="btn btn-primary">Search</button>
  </form>
  {#if records.error}
    <div class="p-4"><Problem error={records.error} what="The call records could not be loaded" again={read} /></div>
  {:else if !records.data}
    <Loading label="Loading call records" />
  {:else}
    {@const { items, next_cursor, unanswered = [] } = records.data}
    {#if unanswered.length > 0}
      <p class="bg-warn-soft text-warn px-4 py-2 text-xs">No response from {unanswered.map((node) => cluster.nameOf(node)).join(", ")}. Some records may be missing.</p>
    {/if}
    {#if items.length === 0}
      <Empty title={isFiltered ? "No matching calls" : "No calls yet"} icon={History}>
        {#if isFiltered}
          Change the search, or <a class="link" href="/access/calls" use:link>show all calls</a>. An asterisk (*) matches any characters.
        {:else}
          Each call appears here with its caller, time and outcome. Connect an MCP client, or try a tool in the registry.
        {/if}
      </Empty>
    {:else}
      <div class="scroll-x" {@attach scrollable("Call records")}>
        <table class="table">
          <caption class="sr-only">Call records, newest first</caption>
          <thead>
            <tr>
              <th scope="col">Call</th>
              <th scope="col" class="hidden sm:table-cell">Caller</th>
              <th scope="col">Outcome</th>
              <th scope="col" class="num hidden md:table-cell">Duration</th>
              <th scope="col" class="num hidden sm:table-cell">Time</th>
            </tr>
          </thead>
          <tbody>
            {#each items as call (call.id)}
              {@const caller = call.user ?? call.principal}
              <tr>
                <td class="w-full max-w-0 min-w-40 sm:w-[40%]">
                  <button type="button" class="hover:text-accent block max-w-full truncate text-left font-medium" onclick={() => (chosen = call)}>{call.name ?? call.method}</button>
                  <span class="text-muted block truncate text-xs">{call.server}<span class="sm:hidden">, {caller}</span></span>
                  <span class="text-muted block text-xs sm:hidden">{moment(call.at)}</span>
                </td>
                <td class="hidden max-w-56 break-words sm:table-cell">{caller}</td>
                <td><StatusBadge status={statusOf(call)} /></td>
                <td class="num hidden whitespace-nowrap md:table-cell">{micros(call.duration_us)}</td>
                <td class="num text-muted hidden whitespace-nowrap sm:table-cell">{moment(call.at)}</td>
              </tr>
            {/each}
          </tbody>
        </table>
      </div>
    {/if}
    {#if next_cursor}<div class="border-line border-t p-3 text-center"><button type="button" class="btn btn-small" disabled={loadingMore} onclick={more}>{loadingMore ? "Loading …" : "Show older calls"}</button></div>{/if}
  {/if}
</section>

{#if chosen}<CallDetails call={chosen} onclose={() => (chosen = null)} />{/if}
