<script lang="ts">
  import Globe from "@lucide/svelte/icons/globe";
  import Plus from "@lucide/svelte/icons/plus";
  import Server from "@lucide/svelte/icons/server";
  import Terminal from "@lucide/svelte/icons/terminal";
  import { push } from "svelte-spa-router";
  import { get } from "$lib/api";
  import { now } from "$lib/clock.svelte";
  import { PERIODS_S, serverHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { withoutResult } from "$lib/console/series";
  import { count, duration, moment, plural } from "$lib/format";
  import { live } from "$lib/live.svelte";
  import { descriptionOf, isBuiltIn, protocolOf, registry, startText } from "$lib/registry";
  import { polled } from "$lib/polled.svelte";
  import { addsFromAddress, param, setParams } from "$lib/query";
  import { owned } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import type { Sort } from "$lib/sort";
  import { toasts } from "$lib/toasts.svelte";
  import type { CallHistory, LiveEvent, NodeStatus, Page, ServerSummary } from "$lib/types";
  import Empty from "../../components/Empty.svelte";
  import Managed from "../../components/Managed.svelte";
  import Pending from "../../components/Pending.svelte";
  import QuerySearch from "../../components/QuerySearch.svelte";
  import RowMenu from "../../components/RowMenu.svelte";
  import SortHead from "../../components/SortHead.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import Table from "../../components/Table.svelte";
  import AddServer from "./AddServer.svelte";
  import EditServer from "./EditServer.svelte";
  import RemoveServer from "./RemoveServer.svelte";
  import SwitchServer from "./SwitchServer.svelte";

  const PAGE_SIZE = 100;
  const RELOAD_PAUSE_MS = 400;
  const STATUSES = ["online", "failing", "degraded", "offline", "testing", "disabled"] as const;

  const asked = $derived(param("search").trim());
  const filter = $derived(STATUSES.find((status) => status === param("status")) ?? null);
  let sort = $state<Sort>({ column: "status", descending: false });
  let adding = $state(false);
  let editing = $state<string | null>(null);
  let removing = $state<string | null>(null);
  let loadingMore = $state(false);

  const page = owned<Page<ServerSummary>>();
  const query = $derived({
    search: asked,
    status: filter === "failing" ? undefined : (filter ?? undefined),
    failing: filter ? String(filter === "failing") : undefined,
    // A search ranks by fit unless another order was asked for.
    sort: asked && sort.column === "status" && !sort.descending ? undefined : `${sort.descending ? "-" : ""}${sort.column}`,
    limit: PAGE_SIZE,
  });
  let switching = $state.raw<{ name: string; enabled: boolean } | null>(null);
  const mayEdit = $derived(session.may("admin"));
  const status = polled(2_000, async (signal) => (session.may("operator") ? get<NodeStatus>("/status", undefined, { signal }) : undefined));
  const history = polled(30_000, async (signal) => (session.may("operator") ? get<CallHistory>("/call-history", { period_s: PERIODS_S["24h"] }, { signal }) : undefined));
  const calls = $derived(history.data && new Map(history.data.servers.map((group) => [group.name, group])));
  // The node counts by health checks, which a failing server passes.
  const counts = $derived.by(() => {
    if (!status.data) return undefined;
    const { servers, servers_failing: failing } = status.data;
    const counts = { ...servers, failing: failing?.total ?? 0 };
    for (const checked of ["online", "degraded", "testing"] as const) counts[checked] = Math.max(0, counts[checked] - (failing?.[checked] ?? 0));
    return counts;
  });
  const shown = $derived(page.data?.items ?? []);

  $effect(read);
  $effect(() => live.on("servers", heard, read));

  function read() {
    void page.load((signal) => registry.list(query, { signal }));
  }

  // A line that shows is changed in place, so that nothing jumps under the pointer; a new one is fetched in its place.
  let reload: ReturnType<typeof setTimeout> | undefined;
  function heard(event: LiveEvent) {
    page.update((current) => {
      if (!current) return current;
      if (event.topic === "server") {
        const known = current.items.find(({ name }) => name === event.server.name);
        if (known) return { ...current, items: current.items.map((item) => (item === known ? { ...event.server, is_failing: known.is_failing } : item)) };
      }
      if (event.topic === "server_removed") {
        const items = current.items.filter((item) => item.name !== event.name);
        if (items.length < current.items.length) return { ...current, items, total: current.total - 1 };
      }
      clearTimeout(reload);
      reload = setTimeout(read, RELOAD_PAUSE_MS);
      return current;
    });
  }

  async function more() {
    const cursor = page.data?.next_cursor;
    if (!cursor || loadingMore) return;
    loadingMore = true;
    const asking = query;
    try {
      const next = await registry.list({ ...asking, cursor });
      // Events may have changed the lines above; after another query, the next page belongs to another list.
      page.update((current) => (current?.next_cursor === cursor && query === asking ? { ...next, items: [...current.items, ...next.items] } : current));
    } catch (error) {
      toasts.failed("Could not load more servers", error);
    } finally {
      loadingMore = false;
    }
  }
</script>

<div class="mb-4 flex flex-wrap items-center gap-3">
  <QuerySearch label="Search servers" class="max-sm:min-w-0 max-sm:flex-1 sm:w-72" />
  <div role="group" aria-label="Filter by status" class="scroll-x order-last flex w-full gap-1 lg:order-none lg:w-auto">
    <button type="button" class={["btn btn-small h-9", filter === null && "bg-accent-soft border-accent"]} aria-pressed={filter === null} onclick={() => setParams({ status: "" })}>
      All {#if counts}<span class="text-muted tabular-nums">{count(counts.total)}</span>{/if}
    </button>
    {#each STATUSES.filter((status) => status === filter || counts?.[status] !== 0) as choice (choice)}
      <button type="button" class={["btn btn-small h-9", filter === choice && "bg-accent-soft border-accent"]} aria-pressed={filter === choice} onclick={() => setParams({ status: filter === choice ? "" : choice })}>
        <StatusBadge status={choice} bare />{#if counts}<span class="text-muted tabular-nums">{count(counts[choice])}</span>{/if}
      </button>
    {/each}
  </div>
  {#if mayEdit}
    <button type="button" class="btn btn-primary ml-auto" onclick={() => (adding = true)} {@attach addsFromAddress("server")}><Plus class="size-4" aria-hidden="true" />Add server</button>
  {/if}
</div>

<section class="panel" aria-label="Servers" aria-busy={page.loading}>
  {#if !page.data}
    <Pending error={page.error} what="servers" again={read} />
  {:else if shown.length === 0 && !page.data.next_cursor && (asked || filter)}
    <Empty title="No matching servers" icon={Server}>
      Try other search terms, or <button type="button" class="link" onclick={() => setParams({ search: "", status: "" })}>show all</button>.
    </Empty>
  {:else}
    {const total = $derived(plural(page.data.total, "server"))}
    <Table label="Servers" caption={total}>
      <thead>
        <tr>
          <SortHead column="status" text="Status" bind:sort class="w-28" />
          <SortHead column="name" text="Server" bind:sort />
          <th scope="col" class="hidden lg:table-cell">Endpoint</th>
          <th scope="col" class="hidden xl:table-cell">Protocol</th>
          <th scope="col" class="num hidden sm:table-cell">Tools</th>
          {#if calls}<th scope="col" class="num hidden sm:table-cell">Calls 24 h</th><th scope="col" class="num hidden sm:table-cell">Without result</th>{/if}
          <SortHead column="latency" text="Health check" bind:sort number class="hidden md:table-cell" />
          <SortHead column="last_active" text="Last response" bind:sort number class="hidden md:table-cell" />
          <th scope="col"><span class="sr-only">Actions</span></th>
        </tr>
      </thead>
      <tbody>
        {#each shown as server (server.name)}
          {const group = $derived(calls?.get(server.name))}
          {const isEditable = $derived(mayEdit && !isBuiltIn(server))}
          {const missed = $derived(group ? withoutResult(group) : 0)}
          <tr>
            <td><StatusBadge status={cluster.stateOf(server)} detail={server.last_error} /></td>
            <td class="w-full max-w-0 min-w-40 lg:w-[40%]">
              <span class="flex items-center gap-2"><a href={serverHref(server.name)} class="hover:text-accent grow truncate font-medium">{server.title || server.name}</a><Managed table="servers" name={server.name} /></span>
              <span class="text-muted block truncate text-xs" title={descriptionOf(server)}>
                {server.starting ? startText(server.starting, now()) : descriptionOf(server) || (server.title && server.title !== server.name ? server.name : "")}
              </span>
            </td>
            <td class="hidden max-w-72 lg:table-cell">
              {#if server.endpoint}
                <span class="text-muted flex items-center gap-2 text-xs" title={server.endpoint}>
                  {#if server.transport === "stdio"}<Terminal class="size-3.5 shrink-0" aria-label="Command" />{:else}<Globe class="size-3.5 shrink-0" aria-label="URL" />{/if}
                  <code class="truncate font-mono">{server.endpoint}</code>
                </span>
              {:else}<span class="text-faint text-xs">{isBuiltIn(server) ? "built in" : "not set up"}</span>{/if}
            </td>
            <td class="hidden text-xs whitespace-nowrap xl:table-cell">{protocolOf(server.era)}</td>
            <td class="num hidden sm:table-cell">{count(server.tools_count)}</td>
            {#if calls}<td class="num hidden sm:table-cell">{count(group?.calls ?? 0)}</td><td class={["num hidden sm:table-cell", missed > 0 && "font-semibold"]}>{count(missed)}</td>{/if}
            <td class="num hidden md:table-cell">{duration(server.latency_ms)}</td>
            <td class="num text-muted hidden whitespace-nowrap md:table-cell">{moment(server.last_active, { absent: "never" })}</td>
            <td class="w-10">
              <RowMenu
                name={server.name}
                actions={{
                  View: () => push(serverHref(server.name).slice(1)),
                  Edit: isEditable && (() => (editing = server.name)),
                  [server.enabled ? "Disable" : "Enable"]: isEditable && (() => (switching = { name: server.name, enabled: !server.enabled })),
                  Remove: isEditable && (() => (removing = server.name)),
                }}
              />
            </td>
          </tr>
        {/each}
      </tbody>
    </Table>
    {#if !asked && !filter && page.data.items.every(isBuiltIn)}
      <Empty title="No servers added yet" icon={Server}>
        {#if mayEdit}Install an MCP server from the <a class="link" href="#/registry/catalog">catalogue</a>, add one by its URL or command, or import the configuration of an MCP client.
        {:else}Request an MCP server from the <a class="link" href="#/registry/catalog">catalogue</a>.{/if}
      </Empty>
    {/if}
    <footer class="border-line text-muted flex items-center justify-between gap-3 border-t px-4 py-2 text-xs">
      <span aria-live="polite">{count(shown.length)} of {total}</span>
      {#if page.data.next_cursor}<button type="button" class="btn btn-small" disabled={loadingMore} onclick={more}>{loadingMore ? "Loading …" : "Show more"}</button>{/if}
    </footer>
  {/if}
</section>

{#if adding}<AddServer onclose={() => (adding = false)} onadded={read} />{/if}
{#if editing}<EditServer name={editing} onclose={() => (editing = null)} onsaved={read} />{/if}
{#if removing}<RemoveServer name={removing} onclose={() => (removing = null)} onremoved={read} />{/if}
{#if switching}<SwitchServer {...switching} onclose={() => (switching = null)} onchanged={read} />{/if}
