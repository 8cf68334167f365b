<script lang="ts">
  import ScrollText from "@lucide/svelte/icons/scroll-text";
  import { get } from "$lib/api";
  import { moment } from "$lib/format";
  import { param, setParams } from "$lib/query";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { AuditEvent, AuditVerification, Page } from "$lib/types";
  import Empty from "../../components/Empty.svelte";
  import FieldChanges from "../../components/FieldChanges.svelte";
  import Loading from "../../components/Loading.svelte";
  import Problem from "../../components/Problem.svelte";
  import Search from "../../components/Search.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import Table from "../../components/Table.svelte";

  const PAGE_SIZE = 100;
  const SEARCH_PAUSE_MS = 250;
  const audit = new Resource<Page<AuditEvent>>();
  const check = new Resource<AuditVerification>();
  let subject = $state("");
  let principal = $state("");
  let person = $state("");
  let since = $state("");
  let until = $state("");
  const filter = $derived({ object: param("object"), subject: subject.trim(), principal: principal.trim(), person: person.trim(), since: instant(since), until: instant(until) });
  const isFiltered = $derived(Object.values(filter).some((value) => value !== ""));
  let loadingMore = $state(false);
  let showsOwnReads = $state(false);
  const isOwnRead = ({ action, principal }: AuditEvent) => action.endsWith(".read") && principal === session.me?.name;

  $effect(() => {
    const asked = filter;
    const timer = setTimeout(() => read(asked), isFiltered ? SEARCH_PAUSE_MS : 0);
    return () => clearTimeout(timer);
  });

  function instant(local: string): string {
    const date = new Date(local);
    return Number.isNaN(date.getTime()) ? "" : date.toISOString();
  }
  function verify() {
    check.data = undefined;
    void check.load((signal) => get<AuditVerification>("/audit/verify", undefined, { signal }));
  }
  function read(asked: typeof filter) {
    void audit.load((signal) => get<Page<AuditEvent>>("/audit", { ...asked, limit: PAGE_SIZE }, { signal }));
  }
  async function more() {
    const current = audit.data;
    if (!current?.next_cursor || loadingMore) return;
    loadingMore = true;
    try {
      const next = await get<Page<AuditEvent>>("/audit", { ...filter, limit: PAGE_SIZE, cursor: current.next_cursor });
      if (audit.data === current) audit.data = { ...next, items: [...current.items, ...next.items] };
    } catch (error) {
      toasts.failed("Could not load older entries", error);
    } finally {
      loadingMore = false;
    }
  }
</script>

<section class="panel" aria-label="Audit log">
  <div class="panel-head">
    <h2>Audit log</h2>
    <p class="text-muted text-xs">All changes and sign-ins, newest first.</p>
    <button type="button" class="btn btn-small ml-auto" onclick={verify}>Verify the log</button>
  </div>
  <div role="status" class="text-xs">
    {#if check.error}
      <div class="p-4"><Problem error={check.error} again={verify} /></div>
    {:else if check.data?.fault}
      <p class="text-bad px-4 pt-3">The check failed: {check.data.fault}</p>
    {:else if check.data}
      <p class="px-4 pt-3">The audit log is intact. Entries: {check.data.entries}. Head: <span class="font-mono break-all">{check.data.head ?? "none"}</span></p>
      {#if check.data.erased_entries}
        <p class="px-4 pt-1">Entries changed by erasures: {check.data.erased_entries}. The check does not cover their names and values.</p>
      {/if}
    {/if}
  </div>
  <div class="flex flex-wrap items-center gap-3 px-4 py-3">
    <Search bind:value={subject} label="Filter by target" class="w-56" />
    <Search bind:value={principal} label="Name of the acting user or key" class="w-56" />
    <Search bind:value={person} label="Name of the affected user" class="w-56" />
    <label class="flex items-center gap-2 text-xs">From <input type="datetime-local" class="field" bind:value={since} /></label>
    <label class="flex items-center gap-2 text-xs">Until <input type="datetime-local" class="field" bind:value={until} /></label>
    <label class="flex items-center gap-2 text-xs"><input type="checkbox" bind:checked={showsOwnReads} />Show my own reads</label>
    {#if filter.object}<p class="flex items-center gap-2 text-xs wrap-anywhere">Only {filter.object}<button type="button" class="btn btn-small" onclick={() => setParams({ object: "" })}>Show all objects</button></p>{/if}
  </div>
  {#if audit.error}
    <div class="p-4"><Problem error={audit.error} again={() => read(filter)} /></div>
  {:else if !audit.data}
    <Loading />
  {:else if audit.data.items.length === 0}
    <Empty title={audit.data.next_cursor ? "No match among the latest entries" : isFiltered ? "No matching entries" : "No entries yet"} icon={ScrollText} />
  {:else}
    <Table label="Audit log">
      <thead><tr><th scope="col">Time</th><th scope="col">User</th><th scope="col">Action</th><th scope="col">Target</th><th scope="col">Affected user</th><th scope="col">Outcome</th><th scope="col">Details</th></tr></thead>
      <tbody>
        {#each audit.data.items.filter((event) => showsOwnReads || !isOwnRead(event)) as event (event.id)}
          <tr>
            <td class="text-muted whitespace-nowrap tabular-nums">{moment(event.at)}</td>
            <td class="whitespace-nowrap">{event.principal} <span class="text-muted text-xs">{event.role}</span></td>
            <td class="font-mono text-xs whitespace-nowrap">{event.action}</td>
            <td class="font-mono text-xs break-all">{event.subject}</td>
            <td class="whitespace-nowrap">{event.person?.name ?? ""}</td>
            <td><StatusBadge status={event.outcome} /></td>
            <td class="text-muted text-xs">
              <FieldChanges changes={event.changes} />
              {event.detail ?? ""}
              {#if event.correlation_id}<a class="link" href="#/console/traces/{event.correlation_id}">View trace</a>{/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </Table>
  {/if}
  {#if audit.data?.next_cursor}<div class="border-line border-t p-3 text-center"><button type="button" class="btn btn-small" disabled={loadingMore} onclick={more}>{loadingMore ? "Loading …" : "Show older entries"}</button></div>{/if}
</section>
