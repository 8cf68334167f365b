<script lang="ts">
  // An entry of a catalogue: administrators install it, other users request it.
  import { untrack } from "svelte";
  import { push } from "svelte-spa-router";
  import { checkShare, warnIfUnshared } from "$lib/access/share";
  import { get, ProblemError } from "$lib/api";
  import { catalogs, type EntryChoice, entered, installsAtOnce } from "$lib/catalog";
  import { serverHref } from "$lib/console/addresses";
  import { splitArguments } from "$lib/import/command";
  import { type Pair, recordOf } from "$lib/import/pairs";
  import { Resource } from "$lib/resource.svelte";
  import { CLOSED, PERMISSION_TEXTS, type Permission, processChange, processFormOf } from "$lib/sandbox";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { CatalogEntryDetail, Restriction } from "$lib/types";
  import Dialog from "../../components/Dialog.svelte";
  import Loaded from "../../components/Loaded.svelte";
  import Problem from "../../components/Problem.svelte";
  import PairFields from "../registry/PairFields.svelte";
  import ProcessFields from "../registry/ProcessFields.svelte";
  import ShareField from "../registry/ShareField.svelte";
  import EntryFacts from "./EntryFacts.svelte";
  import InputFields from "./InputFields.svelte";

  /** With `atOnce`, an entry that needs no decision is installed without a further click. */
  let { entry, atOnce, onclose }: { entry: EntryChoice; atOnce: boolean; onclose: () => void } = $props();

  const IDLE_STOP_MS = 600_000;
  const id = $props.id();
  const isAdmin = session.may("admin");
  const detail = new Resource<CatalogEntryDetail>();
  const restrictions = new Resource<Restriction[]>();
  let choice = $state(untrack(() => ({ ...entry })));
  let name = $state("");
  let values = $state<Record<string, string>>({});
  let process = $state(processFormOf(CLOSED, IDLE_STOP_MS));
  let variables = $state<Pair[]>([]);
  let args = $state("");
  let reason = $state("");
  let sharedWith = $state<string[]>([]);
  let busy = $state(false);
  let error = $state<Error | null>(null);
  let isOpen = true;

  const setup = $derived(detail.data?.setup);
  const isProcess = $derived(setup != null && setup.via !== "remote");
  const hasSandbox = $derived(setup?.has_sandbox);
  const lacksSandbox = $derived(hasSandbox && restrictions.data?.some(({ name }) => name === "all"));
  const defaults = $derived(processFormOf(detail.data?.recipe?.permissions ?? CLOSED, IDLE_STOP_MS));
  const advised = $derived(error instanceof ProblemError ? error.sandboxRefusal : null);

  $effect(() => () => (isOpen = false));
  void Promise.all([read(), isAdmin && restrictions.load((signal) => get<Restriction[]>("/sandbox", undefined, { signal }))]).then(() => {
    if (!isOpen || !detail.data) return;
    process = structuredClone(defaults);
    if (lacksSandbox) process.isSandboxed = false;
    else if (atOnce && isAdmin && installsAtOnce(detail.data)) void submit();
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
    const corrections = isProcess && { env: recordOf(variables), args: splitArguments(args), ...processChange(process, defaults) };
    const callers = await checkShare(sharedWith);
    const server = await catalogs.install(shown, { name: name.trim() || undefined, values: entered(values), ...corrections }, callers);
    toasts.ok(`${server.name} installed`);
    void warnIfUnshared([server.name], callers);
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
        {#if lacksSandbox}<p class="text-warn font-medium">This node has no sandbox. The server and its install scripts would run unrestricted: they could read the node's files and secrets, and reach any host.</p>{/if}
        {#if shown.status_message}<p class="text-warn break-words">{shown.status_message}</p>{/if}
        {#if shown.recipe?.is_tested === false}<p class="font-medium">This server is not tested with Troupe.</p>{/if}
        {#each shown.installed_as as server (server)}<p class="font-medium">Already installed as <a class="link" href={serverHref(server)}>{server}</a>.</p>{/each}
        <EntryFacts entry={shown} process={isProcess ? process : null} />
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
          <ShareField bind:callers={sharedWith} formError={error} />
          {#if isProcess}
            <details open={!hasSandbox}>
              <summary class="text-muted">Variables, arguments and permissions</summary>
              <div class="mt-3 space-y-4">
                <PairFields legend="Environment variables" what="variable" example="LOG_LEVEL" bind:pairs={variables} />
                <div>
                  <label class="label" for="{id}-args">Arguments</label>
                  <input id="{id}-args" class="field font-mono text-xs" autocomplete="off" spellcheck="false" aria-describedby="{id}-args-hint" bind:value={args} />
                  <p id="{id}-args-hint" class="hint">Troupe appends these arguments to the command above. Put quotes around an argument with spaces.</p>
                </div>
                <ProcessFields bind:form={process} canSandbox={hasSandbox} />
              </div>
            </details>
          {/if}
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
    <button type="submit" form="{id}-form" class="btn btn-primary" disabled={busy || detail.loading || restrictions.loading || (isAdmin ? !setup : !detail.data)}>{!isAdmin ? "Request" : detail.data?.installed_as.length ? "Install again" : "Install"}</button>
  {/snippet}
</Dialog>
