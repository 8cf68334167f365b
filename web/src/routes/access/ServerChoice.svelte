<script lang="ts">
  // "All servers" or "Only these", with what else decides about the chosen ones.
  import { accessRules, readAll } from "$lib/access/api";
  import { BUILTIN_SERVER, type ChosenServers, listText } from "$lib/access/server-lists";
  import { moment } from "$lib/format";
  import { plainWarning } from "$lib/messages";
  import { polled } from "$lib/polled.svelte";
  import { session } from "$lib/session.svelte";
  import type { AccessRule, NewAccessRule } from "$lib/types";
  import Managed from "../../components/Managed.svelte";
  import Pending from "../../components/Pending.svelte";
  import Search from "../../components/Search.svelte";
  import WithCode from "../../components/WithCode.svelte";

  let {
    chosen = $bindable(),
    shownWarnings = $bindable([]),
    stored,
    others = [],
    previewed,
    offersAll = true,
  }: {
    chosen: ChosenServers;
    /** The warnings about the choice, which saving it need not repeat. */
    shownWarnings?: string[];
    /** The list that the choice replaces. */
    stored?: AccessRule;
    /** Lists that apply as well. */
    others?: AccessRule[];
    /** The rule for the choice, if its caller exists. */
    previewed?: NewAccessRule | null;
    offersAll?: boolean;
  } = $props();

  const SEARCH_FROM = 12;
  const OTHERS_MAX = 5;
  const id = $props.id();
  const isAdmin = session.may("admin");
  const isLimited = $derived(chosen !== null);
  /** Comes back when "Only these" is chosen again. */
  let setAside: string[] = [];
  let search = $state("");

  const existing = polled(() => null, async (signal) => {
    if (!isLimited) return undefined;
    const namesOf = async (list: string) => (await readAll<{ name: string }>(list, { signal })).map(({ name }) => name);
    const [servers, virtual] = await Promise.all([namesOf("/servers"), namesOf("/virtual")]);
    return { servers, virtual: virtual.filter((name) => !servers.includes(name)) };
  });
  const closed = polled(() => null, async (signal) => (isAdmin && previewed?.except_servers?.length ? (await accessRules.preview({ add: previewed }, { signal })).warnings : []));
  const names = $derived.by(() => {
    const all = new Set([...(existing.data?.servers ?? []), ...(existing.data?.virtual ?? []), ...(stored?.except_servers ?? [])]);
    return [...all].filter((name) => name !== BUILTIN_SERVER).sort();
  });
  const found = $derived(names.filter((name) => name.toLowerCase().includes(search.trim().toLowerCase())));

  $effect(() => {
    shownWarnings = closed.data ?? [];
  });

  function chooseAll() {
    setAside = chosen ?? [];
    chosen = null;
  }
  function toggle(name: string) {
    chosen = chosen?.includes(name) ? chosen.filter((other) => other !== name) : [...(chosen ?? []), name];
  }
</script>

<fieldset class="min-w-0 space-y-2" disabled={!isAdmin}>
  <legend class="label">{offersAll ? "Servers" : "Only these servers"}</legend>
  {#if offersAll}
    <Managed table="rules" name={stored?.name} warns />
    <div class="flex flex-wrap gap-x-5 gap-y-2">
      <label class="flex items-center gap-2 text-sm"><input type="radio" name="{id}-extent" checked={!isLimited} onchange={chooseAll} />All servers</label>
      <label class="flex items-center gap-2 text-sm"><input type="radio" name="{id}-extent" checked={isLimited} onchange={() => (chosen = setAside)} />Only these</label>
    </div>
  {/if}
  {#if chosen === null}
    <p class="hint">Also servers that are added later, as far as the access rules permit.</p>
  {:else if !existing.data}
    <Pending error={existing.error} what="servers" again={existing.read} />
  {:else}
    {#if names.length >= SEARCH_FROM}<Search label="Search servers" bind:value={search} />{/if}
    <div class="border-line grid max-h-52 grid-cols-[repeat(auto-fill,minmax(10rem,1fr))] gap-x-4 overflow-y-auto rounded-lg border px-3 py-1.5">
      {#each found as name (name)}
        <label class="flex min-w-0 items-center gap-2 py-1 text-sm">
          <input type="checkbox" class="shrink-0" checked={chosen.includes(name)} onchange={() => toggle(name)} />
          <span class="min-w-0 break-words">{name}</span>
          {#if existing.data.virtual.includes(name)}<span class="text-muted text-xs">virtual</span>
          {:else if !existing.data.servers.includes(name) && !name.includes("*")}<span class="text-warn text-xs">does not exist</span>{/if}
        </label>
      {:else}
        <p class="text-muted py-1 text-sm">{names.length > 0 ? "No matching servers" : "No servers yet"}</p>
      {/each}
    </div>
    <p class="hint">
      {chosen.length === 0 ? "Nothing is chosen, so all servers are denied" : `All servers except ${chosen.join(", ")} are denied`}, also those that are added later.
      Newly chosen servers get an allow rule if they need one. Own chats and documents, shared documents and the language model remain.
      {#if existing.data.virtual.some((name) => chosen?.includes(name))}A virtual server works at its own address.{/if}
      {#if offersAll && stored?.expires_at}This list expires on {moment(stored.expires_at)}.{/if}
    </p>
  {/if}
  <div role="status" class="space-y-2 text-sm break-words">
    {#if closed.error}
      <p class="text-warn">The chosen servers could not be checked: {closed.error.message}</p>
    {:else if closed.data?.length}
      <div class="bg-warn-soft border-warn/40 space-y-1 rounded-lg border p-3">{#each closed.data as warning, index (index)}<p><WithCode text={plainWarning(warning)} /></p>{/each}</div>
    {/if}
    {#if others.length > 0}
      <div class="bg-raised border-line space-y-1 rounded-lg border p-3">
        <p>Other lists also apply. A person may use only the servers that are on all of their lists.</p>
        {#each others.slice(0, OTHERS_MAX) as list (list.id)}
          <p><a class="link underline" href="#/access/rules?show={list.id}">{list.callers.join(", ")}</a>: {listText(list.except_servers ?? [])}</p>
        {/each}
        {#if others.length > OTHERS_MAX}<p class="text-muted">and {others.length - OTHERS_MAX} more</p>{/if}
      </div>
    {/if}
  </div>
</fieldset>
