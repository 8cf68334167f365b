<script lang="ts">
  // An entry of a catalogue: administrators install it, other users request it.
  import { untrack } from "svelte";
  import { push } from "svelte-spa-router";
  import { catalogs, type EntryChoice, entered } from "$lib/catalog";
  import { Resource } from "$lib/resource.svelte";
  import { advisedPermission, CLOSED, PERMISSION_TEXTS, type Permission, processChange, processFormOf } from "$lib/sandbox";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { CatalogEntryDetail } from "$lib/types";
  import Dialog from "../../components/Dialog.svelte";
  import Loaded from "../../components/Loaded.svelte";
  import Problem from "../../components/Problem.svelte";
  import ProcessFields from "../registry/ProcessFields.svelte";
  import InputFields from "./InputFields.svelte";

  /** With `atOnce`, an entry that needs no decision is installed without a further click. */
  let { entry, atOnce, onclose }: { entry: EntryChoice; atOnce: boolean; onclose: () => void } = $props();

  const IDLE_STOP_MS = 600_000;
  const id = $props.id();
  const isAdmin = session.may("admin");
  const detail = new Resource<CatalogEntryDetail>();
  const defaults = processFormOf(CLOSED, IDLE_STOP_MS);
  let choice = $state(untrack(() => ({ ...entry })));
  let name = $state("");
  let values = $state<Record<string, string>>({});
  let process = $state(structuredClone(defaults));
  let reason = $state("");
  let busy = $state(false);
  let error = $state<Error | null>(null);
  let isOpen = true;

  const setup = $derived(detail.data?.setup);
  const isProcess = $derived(setup != null && setup.via !== "remote");
  const advised = $derived(error && advisedPermission(error.message));

  $effect(() => () => (isOpen = false));
  void read().then(() => {
    const isPlain = setup && !setup.inputs.some((input) => input.is_required) && (setup.has_sandbox || !isProcess);
    if (isOpen && atOnce && isAdmin && isPlain && detail.data?.status === "active" && detail.data.installed_as.length === 0) void submit();
  });

  function read() {
    return detail.load((signal) => catalogs.entry(choice, { signal }));
  }
  function choose(change: Partial<EntryChoice>) {
    choice = { ...choice, ...change };
    values = {};
    void read();
  }
  function allow({ kind, value }: Permission) {
    process.permissions[kind] = `${process.permissions[kind]}\n${value}`.trim();
    void submit();
  }

  async function submit(event?: SubmitEvent) {
    event?.preventDefault();
    busy = true;
    error = null;
    try {
      await (isAdmin ? install() : catalogs.request(choice, reason).then(() => toasts.ok("Request sent")));
      if (isOpen) onclose();
    } catch (problem) {
      error = problem as Error;
      if (!isOpen) toasts.failed(entry.name, problem);
    } finally {
      busy = false;
    }
  }

  async function install() {
    // A refresh in the meantime must not change what the form shows.
    const shown = { ...choice, version: detail.data?.version, via: setup?.via };
    const server = await catalogs.install(shown, { name: name.trim() || undefined, values: entered(values), ...(isProcess && processChange(process, defaults)) });
    toasts.ok(`${server.name} installed`);
    if (isOpen) await push(`/registry/servers/${encodeURIComponent(server.name)}/tools`);
  }
</script>

<Dialog title={detail.data?.title || choice.name} {onclose} wide>
  <Loaded resource={detail}>
    {#snippet children(shown)}
      <form id="{id}-form" class="space-y-4 text-sm" onsubmit={submit}>
        <p class="break-words">{shown.description}</p>
        <p class="text-muted text-xs break-words">
          <code class="font-mono">{shown.name}</code> in the catalogue {shown.catalog}.
          {#each [shown.manifest.repository?.url, shown.manifest.websiteUrl].filter((url) => url?.startsWith("https://")) as url, index (index)}
            <a class="link mr-2" href={url} target="_blank" rel="noreferrer">{url}</a>
          {/each}
        </p>
        {#if shown.status !== "active"}<p class="text-warn font-medium">The catalogue marks this version as {shown.status}.</p>{/if}
        {#if shown.installed_as.length > 0}<p class="font-medium">Installed as {shown.installed_as.join(", ")}.</p>{/if}
        {#if setup}<code class="bg-sunken border-line block rounded-lg border p-2 font-mono text-xs break-words">{setup.endpoint}</code>{/if}
        {#if shown.problem}<p class="text-bad break-words">{shown.problem}</p>{/if}
        {#if isAdmin}
          <div class="grid gap-3 sm:grid-cols-3">
            <div><label class="label" for="{id}-name">Name</label><input id="{id}-name" class="field" autocomplete="off" placeholder={shown.server_name} bind:value={name} /></div>
            <div>
              <label class="label" for="{id}-version">Version</label>
              <select id="{id}-version" class="field" value={shown.version} onchange={(event) => choose({ version: event.currentTarget.value, via: undefined })}>
                {#each shown.versions as version (version)}<option>{version}</option>{/each}
              </select>
            </div>
            <div>
              <label class="label" for="{id}-via">Distribution</label>
              <select id="{id}-via" class="field" value={setup?.via} onchange={(event) => choose({ via: event.currentTarget.value })}>
                {#each shown.distributions as via, index (index)}<option>{via}</option>{/each}
              </select>
            </div>
          </div>
          <InputFields inputs={setup?.inputs ?? []} bind:values />
          {#if isProcess}<ProcessFields bind:form={process} canSandbox={setup?.has_sandbox} />{/if}
        {:else}
          <div><label class="label" for="{id}-reason">What do you need the server for?</label><textarea id="{id}-reason" class="field" rows="3" bind:value={reason}></textarea></div>
        {/if}
        {#if error}<Problem {error} />{/if}
        {#if advised && process.isSandboxed}
          <button type="button" class="btn h-auto min-h-9 break-all whitespace-normal" onclick={() => allow(advised)}>Allow and try again: {PERMISSION_TEXTS[advised.kind]} {advised.value}</button>
        {/if}
      </form>
    {/snippet}
  </Loaded>
  {#snippet footer()}
    <span class="text-muted mr-auto text-xs" role="status">{busy && isAdmin ? "Installing and testing the server …" : ""}</span>
    <button type="button" class="btn" onclick={onclose}>{busy ? "Close" : "Cancel"}</button>
    <button type="submit" form="{id}-form" class="btn btn-primary" disabled={busy || detail.loading || (isAdmin ? !setup : !detail.data)}>{isAdmin ? "Install" : "Request"}</button>
  {/snippet}
</Dialog>
