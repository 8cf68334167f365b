<script lang="ts">
  // The catalogues, and a form to add one.
  import { path } from "$lib/api";
  import { BUILTIN_CATALOG, catalogs, OFFICIAL_REGISTRY } from "$lib/catalog";
  import { write } from "$lib/changes/write";
  import { textOf } from "$lib/file-text";
  import { moment, plural } from "$lib/format";
  import type { Catalog, NewCatalog } from "$lib/types";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Managed from "../../components/Managed.svelte";
  import Problem from "../../components/Problem.svelte";

  let { list, onchanged }: { list: Catalog[]; onchanged: () => void } = $props();

  const id = $props.id();
  // A value of its own, so that reading the list again keeps a typed URL.
  const suggestedUrl = $derived(list.every((catalog) => catalog.is_builtin) ? OFFICIAL_REGISTRY : "");
  let url = $derived(suggestedUrl);
  let name = $state("");
  let busy = $state(false);
  let error = $state<Error | null>(null);
  let removing = $state<string | null>(null);

  const defaultName = $derived(url === OFFICIAL_REGISTRY ? "official" : "company");

  async function change(request: () => Promise<unknown>) {
    busy = true;
    error = null;
    await request().catch((problem) => (error = problem));
    busy = false;
    onchanged();
  }
  function add(source: NewCatalog, chosen = name.trim() || defaultName) {
    return change(async () => {
      await write({ subject: `catalogue ${chosen}`, request: { method: "PUT", path: path`/catalogs/${chosen}`, body: source }, isNew: true, preview: false });
      if (!source.builtin) name = url = "";
    });
  }
  function addUrl(event: SubmitEvent) {
    event.preventDefault();
    void add({ url: url.trim() });
  }
  async function addFile({ currentTarget: input }: { currentTarget: HTMLInputElement }) {
    const file = input.files?.[0];
    url = "";
    if (file) await add({ content: await textOf(file) });
    input.value = "";
  }
</script>

<section class="panel" aria-label="Catalogues">
  <div class="panel-head"><h2>Catalogues</h2></div>
  <ul class="divide-line divide-y text-sm">
    {#each list as catalog (catalog.name)}
      <li class="flex flex-wrap items-center gap-2 px-4 py-2">
        <div class="min-w-0 flex-1 basis-48 break-words">
          <span class="font-medium">{catalog.name}</span> <Managed table="catalogs" name={catalog.name} />
          <p class="text-muted text-xs">
            {#if catalog.is_builtin}Built into Troupe: {plural(catalog.entries, "server")}
            {:else}{catalog.url ?? "File"}: {plural(catalog.entries, "server")}, read {moment(catalog.refreshed_at)}{/if}
          </p>
          {#if catalog.is_partial}<p class="text-xs" role="status">Troupe is still reading this registry. Some servers or older versions are missing.</p>{/if}
          {#if catalog.skipped > 0}<p class="text-muted text-xs">{plural(catalog.skipped, "invalid version")} left out: {catalog.skipped_reason}</p>{/if}
          {#if catalog.error}<p class="text-warn text-xs">{catalog.error}</p>{/if}
        </div>
        {#if catalog.url}<button type="button" class="btn btn-small" aria-label="Refresh {catalog.name}" disabled={busy} onclick={() => change(() => catalogs.refresh(catalog.name))}>Refresh</button>{/if}
        <button type="button" class="btn btn-small btn-danger" aria-label="Remove {catalog.name}" onclick={() => (removing = catalog.name)}>Remove</button>
      </li>
    {/each}
    {#if !list.some((catalog) => catalog.is_builtin)}
      <li class="px-4 py-2"><button type="button" class="btn btn-small" disabled={busy} onclick={() => add({ builtin: true }, BUILTIN_CATALOG)}>Add the built-in catalogue</button></li>
    {/if}
  </ul>
  <form class="space-y-3 p-4" onsubmit={addUrl}>
    <div>
      <label class="label" for="{id}-url">URL of a registry</label>
      <!-- svelte-ignore a11y_autofocus (without a catalogue, the page has no other use) -->
      <input id="{id}-url" class="field font-mono text-xs" type="url" required autocomplete="off" autofocus={list.length === 0} aria-describedby="{id}-hint" bind:value={url} />
      <p id="{id}-hint" class="hint">The official MCP registry, or any registry with its API. Troupe keeps a copy and refreshes it once an hour.</p>
    </div>
    <div><label class="label" for="{id}-name">Name of the catalogue</label><input id="{id}-name" class="field" autocomplete="off" placeholder={defaultName} bind:value={name} /></div>
    <div class="flex flex-wrap items-center gap-3">
      <button type="submit" class={["btn", list.length === 0 && "btn-primary"]} disabled={busy}>{busy ? "Reading …" : "Add catalogue"}</button>
      <label class="btn has-focus-visible:outline-accent relative cursor-pointer has-focus-visible:outline-2">Add a file as a catalogue<input class="sr-only" type="file" accept=".json,.jsonl" disabled={busy} onchange={addFile} /></label>
    </div>
    {#if error}<Problem {error} />{/if}
  </form>
</section>
{#if removing}
  {const name = $derived(removing)}
  <ConfirmChange title="Remove the catalogue {name}" action="Remove" onclose={() => (removing = null)} request={{ method: "DELETE", path: path`/catalogs/${name}` }} ondone={onchanged}>
    <Managed table="catalogs" {name} warns />
    <p>The servers that were installed from this catalogue stay, but get no upgrades or warnings.</p>
  </ConfirmChange>
{/if}
