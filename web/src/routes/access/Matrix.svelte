<script lang="ts">
  // What the access rules add up to: for each group, or for one user or key.
  import { push } from "svelte-spa-router";
  import { accessRules } from "$lib/access/api";
  import { NOTHING_KNOWN, readKnown } from "$lib/access/known";
  import { callerNames } from "$lib/access/names";
  import { ruleText } from "$lib/access/rules";
  import { withQuery } from "$lib/api";
  import { clientHref } from "$lib/console/addresses";
  import { serverLinks } from "$lib/console/server-links.svelte";
  import { followed } from "$lib/polled.svelte";
  import { param } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import Loading from "../../components/Loading.svelte";
  import Problem from "../../components/Problem.svelte";
  import Table from "../../components/Table.svelte";

  /** The caller, on a page that is about one. */
  let { of }: { of?: string } = $props();

  const CELLS_MAX = 4_000;
  const COLUMNS_MAX = 40;
  const id = $props.id();
  const caller = $derived(of ?? (param("caller") || undefined));
  // Before the next read: a caller must not appear with the rights of the previous one.
  $effect(() => {
    caller;
    matrix.clear();
  });
  const matrix = followed((signal) => accessRules.matrix(caller, { signal }));
  const rules = followed((signal) => accessRules.list({ signal }));
  const rulesById = $derived(new Map(rules.data?.map((rule) => [rule.id, rule])));
  const hrefOf = serverLinks();
  let typed = $derived(caller ?? "");
  let serverSearch = $state("");
  let groupSearch = $state("");
  let known = $state.raw(NOTHING_KNOWN);
  const has = (text: string, search: string) => text.toLowerCase().includes(search.trim().toLowerCase());
  const nameOf = (caller: string) => (caller === "everyone" ? "No group" : caller.replace(/^group:/, ""));
  const callers = $derived((matrix.data?.rows ?? []).map((row, at) => ({ ...row, rules: matrix.data?.rules?.[at] ?? [] })).filter((row) => caller !== undefined || has(nameOf(row.caller), groupSearch)));
  const servers = $derived((matrix.data?.servers ?? []).map((name, index) => ({ name, index })).filter(({ name }) => has(name, serverSearch)));
  const columns = $derived(callers.slice(0, COLUMNS_MAX));
  const rows = $derived(servers.slice(0, CELLS_MAX / Math.max(columns.length, 1)));

  $effect(() => void (of ?? readKnown().then((found) => (known = found))));

  function show(event: SubmitEvent) {
    event.preventDefault();
    void push(withQuery("/access/matrix", { caller: typed.trim() || undefined }));
  }
</script>

<section class="panel" aria-label="Who may use what" aria-busy={matrix.loading && !matrix.data}>
  <div class="panel-head">
    <h2>{caller === undefined ? "Who may use what" : `What ${caller.replace(/^(user|key):/, "")} may use`}</h2>
    {#if caller === undefined}
      <p class="text-muted text-xs">Each column is a user who is in this group only. Rules for single users, keys and roles can add exceptions.</p>
    {:else if !of}
      <a class="link text-xs" href="#/access/matrix">Show all groups</a>
    {/if}
  </div>
  <div class="flex flex-wrap items-end gap-3 p-4" hidden={of !== undefined}>
    <div class="grow basis-40 sm:grow-0"><label class="label" for="{id}-servers">Servers</label><input id="{id}-servers" class="field" type="search" placeholder="all" bind:value={serverSearch} /></div>
    {#if caller === undefined}
      <div class="grow basis-40 sm:grow-0"><label class="label" for="{id}-groups">Groups</label><input id="{id}-groups" class="field" type="search" placeholder="all" bind:value={groupSearch} /></div>
    {/if}
    <form class="flex items-end gap-2 sm:ml-auto" onsubmit={show}>
      <div>
        <label class="label" for="{id}-caller">User or key</label>
        <input id="{id}-caller" class="field" list="{id}-callers" autocomplete="off" spellcheck="false" placeholder="ada" bind:value={typed} />
        <datalist id="{id}-callers">{#each callerNames(known.users, known.keys) as name (name)}<option value={name}></option>{/each}</datalist>
      </div>
      <button type="submit" class="btn">Show rights</button>
    </form>
  </div>
  {#if matrix.error}
    <div class="p-4"><Problem error={matrix.error} what="The rights could not be loaded" again={matrix.read} /></div>
  {:else if !matrix.data}
    <Loading label="Loading rights" />
  {:else}
    {#each matrix.data.warnings as warning (warning)}<p class="text-warn px-4 pb-3 text-sm">{warning}</p>{/each}
    {#if columns.length < callers.length || rows.length < servers.length}
      <p class="text-muted px-4 pb-3 text-sm">The table shows {rows.length} of {servers.length} servers and {columns.length} of {callers.length} groups. Search for the others.</p>
    {/if}
    <Table label="Rights" caption="Permitted calls by server and caller">
      <thead>
        <tr><th scope="col">Server</th>{#each columns as column (column.caller)}<th scope="col">{#if caller && !of && session.readsRecords}<a class="link" href={clientHref(column.caller)}>{column.caller}</a>{:else}{of ? "Permitted calls" : nameOf(column.caller)}{/if}</th>{/each}{#if caller}<th scope="col">Rules</th>{/if}</tr>
      </thead>
      <tbody>
        {#each rows as { name, index } (name)}
          {const href = $derived(name.startsWith("virtual/") ? session.may("admin") && `#/registry/${name}` : hrefOf(name))}
          <tr>
            <td role="rowheader" class="bg-surface sticky left-0 font-medium">{#if href}<a class="link" {href}>{name}</a>{:else}{name}{/if}</td>
            {#each columns as column (column.caller)}
              {const calls = $derived(column.calls[index])}
              {const deciding = $derived((column.rules[index] ?? []).flatMap((id) => rulesById.get(id) ?? []))}
              <td class={calls === "all" ? "bg-ok-soft text-ok" : calls ? "bg-warn-soft min-w-40 text-xs" : "text-muted"}>
                {#if deciding[0] && !caller}<a class="underline" href="#/access/rules?show={deciding[0].id}">{calls || "none"}</a>{:else}{calls || "none"}{/if}
              </td>
              {#if caller}
                <td class="min-w-48 text-xs">{#each deciding as rule (rule.id)}<a class="link block w-fit py-1" href="#/access/rules?show={rule.id}">{ruleText(rule)}</a>{:else}–{/each}</td>
              {/if}
            {/each}
          </tr>
        {/each}
      </tbody>
    </Table>
  {/if}
</section>
