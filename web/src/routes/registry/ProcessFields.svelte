<script lang="ts">
  import type { Kind, ProcessForm } from "$lib/sandbox";

  let { form = $bindable(), canSandbox = true, wasSandboxed }: { form: ProcessForm; canSandbox?: boolean; wasSandboxed?: boolean } = $props();

  const FIELDS: [kind: Kind, label: string, example: string][] = [
    ["read", "Paths to read", "/srv/docs"],
    ["write", "Paths to read and write", "/srv/notes"],
    ["host", "Hosts to connect to", "api.example.com"],
  ];
  const id = $props.id();
  const isSwitched = $derived(wasSandboxed !== undefined && wasSandboxed !== form.isSandboxed);
</script>

<fieldset class="space-y-3">
  <legend class="sr-only">Process</legend>
  <div>
    <label class="flex items-center gap-2 text-sm font-medium"><input type="checkbox" aria-describedby="{id}-hint" bind:checked={form.isSandboxed} />Run in a sandbox</label>
    <p id="{id}-hint" class="hint">
      {#if !form.isSandboxed}The server has the files and the network of the node's user.
      {:else if canSandbox}The server can use system files, its own package, a private home folder, and what you list here: one path or host in each line.
      {:else}This package cannot run in the sandbox. Clear the checkbox to install it.{/if}
    </p>
    {#if isSwitched}<p class="text-warn mt-1 text-sm" role="status">The server gets another home folder, and no longer finds the files in its present one. They are kept, and return when you take this change back.</p>{/if}
  </div>
  {#if form.isSandboxed && canSandbox}
    <div class="grid gap-3 sm:grid-cols-3">
      {#each FIELDS as [kind, label, example] (kind)}
        <div>
          <label class="label" for="{id}-{kind}">{label}</label>
          <textarea id="{id}-{kind}" class="field font-mono text-xs" rows="2" spellcheck="false" autocomplete="off" placeholder={example} bind:value={form.permissions[kind]}></textarea>
        </div>
      {/each}
    </div>
  {/if}
  <div>
    <label class="label" for="{id}-idle">Stop when idle for (minutes)</label>
    <input id="{id}-idle" class="field w-40 tabular-nums" type="number" min="0" step="any" placeholder="never" bind:value={form.idleMinutes} />
  </div>
</fieldset>
