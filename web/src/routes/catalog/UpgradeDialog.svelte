<script lang="ts">
  // Tests another version of an installed server, shows the changes, and switches to it.
  import { ProblemError } from "$lib/api";
  import { catalogs, entered } from "$lib/catalog";
  import { Resource } from "$lib/resource.svelte";
  import { allowing, packageInWords, PERMISSION_TEXTS } from "$lib/sandbox";
  import { toasts } from "$lib/toasts.svelte";
  import type { Difference, SandboxChange, SetupInput, UpgradeReport } from "$lib/types";
  import Dialog from "../../components/Dialog.svelte";
  import Managed from "../../components/Managed.svelte";
  import Problem from "../../components/Problem.svelte";
  import InputFields from "./InputFields.svelte";

  let { name, version, undo = false, onclose, ondone }: { name: string; version?: string; undo?: boolean; onclose: () => void; ondone: () => void } = $props();

  const MARKS: [part: keyof Difference, text: string][] = [["removed", "Removed"], ["added", "Added"], ["changed", "Changed"]];
  const id = $props.id();
  const report = new Resource<UpgradeReport>();
  let inputs = $state.raw<SetupInput[]>([]);
  let values = $state<Record<string, string>>({});
  let sandbox = $state.raw<SandboxChange | undefined>();
  let restoresFiles = $state(false);

  const isTested = $derived(report.data?.missing.length === 0 && !report.error);
  const knownVersion = $derived(report.data?.to === "unknown" ? undefined : report.data?.to);
  const advised = $derived(report.error instanceof ProblemError ? report.error.sandboxRefusal : null);

  void send(true);

  async function send(dry_run: boolean) {
    const [server, target] = [name, knownVersion]; // the dialog may be closed before the response
    await report.load(() => catalogs.upgrade(server, { undo, version, values: entered(values), sandbox, dry_run, ...(restoresFiles && { restore_files: true }) }));
    if (report.data?.missing.length) inputs = report.data.missing;
    if (dry_run || report.error) return;
    toasts.ok(target ? `${server} has version ${target}` : `${server} has its former definition`);
    ondone();
    onclose();
  }
  function allow(change: SandboxChange) {
    const all = (list: "allow_read" | "allow_write" | "allow_hosts") => [...(sandbox?.[list] ?? []), ...(change[list] ?? [])];
    sandbox = { allow_read: all("allow_read"), allow_write: all("allow_write"), allow_hosts: all("allow_hosts") };
    void send(true);
  }
  function submit(event: SubmitEvent) {
    event.preventDefault();
    void send(!isTested);
  }
</script>

<Dialog title={undo ? `Revert ${name}` : `Upgrade ${name}`} {onclose} wide>
  <form id="{id}-form" class="space-y-4 text-sm" onsubmit={submit}>
    <Managed table="servers" {name} warns />
    {#if report.data}
      {const { from, to, endpoint, permissions, tools, notes } = $derived(report.data)}
      <p>{from === to || [from, to].includes("unknown") ? "" : `From version ${from} to ${to}. `}The installed version runs until the other one has passed its test.</p>
      <dl class="divide-line divide-y">
        {#each Object.entries({ "Command or URL": endpoint, Inputs: report.data.inputs, Permissions: permissions, Tools: tools }) as [term, difference] (term)}
          <div class="grid gap-1 py-2 sm:grid-cols-[9rem_minmax(0,1fr)]">
            <dt class="text-muted">{term}</dt>
            <dd class="break-words">
              {#each MARKS.filter(([part]) => difference?.[part].length) as [part, text] (part)}
                <p>{text}: <code class="font-mono text-xs">{difference?.[part].join(", ")}</code></p>
              {:else}{difference ? "No changes" : "Not compared"}{/each}
            </dd>
          </div>
        {/each}
      </dl>
      {#if report.data.package}<p class="break-words">{packageInWords(report.data.package)}</p>{/if}
      {#each notes as note (note)}<p class="text-warn break-words">{note}</p>{/each}
    {/if}
    {#if undo}
      <label class="flex items-center gap-2"><input type="checkbox" disabled={report.loading} bind:checked={restoresFiles} onchange={() => send(true)} />Bring back the home folder from before the upgrade. The newer files are kept for seven days.</label>
    {/if}
    <InputFields {inputs} bind:values />
    {#if report.error}<Problem error={report.error} />{/if}
    {#if advised}
      <button type="button" class="btn h-auto min-h-9 break-all whitespace-normal" disabled={report.loading} onclick={() => allow(allowing(advised))}>Allow and try again: {PERMISSION_TEXTS[advised.kind]} {advised.value}</button>
    {/if}
  </form>
  {#snippet footer()}
    <span class="text-muted mr-auto text-xs" role="status">{report.loading ? "Installing and testing the version …" : ""}</span>
    <button type="button" class="btn" onclick={onclose}>Cancel</button>
    <button type="submit" form="{id}-form" class="btn btn-primary" disabled={report.loading}>{!isTested ? "Test" : knownVersion ? `Switch to ${knownVersion}` : "Revert"}</button>
  {/snippet}
</Dialog>
