<script lang="ts">
  // What an import did or would do, with fields for the values that are missing.
  import { SvelteMap } from "svelte/reactivity";
  import { path, wasAborted } from "$lib/api";
  import { write } from "$lib/changes/write";
  import { plural } from "$lib/format";
  import { plainMessage } from "$lib/messages";
  import { registry } from "$lib/registry";
  import { reveal } from "$lib/reveal";
  import { toasts } from "$lib/toasts.svelte";
  import type { ImportReport } from "$lib/types";
  import Problem from "../../components/Problem.svelte";
  import WithCode from "../../components/WithCode.svelte";

  let { report, isPreview = false, onadded, onreplace }: { report: ImportReport; isPreview?: boolean; onadded?: () => void; onreplace?: (server: string) => Promise<void> } = $props();

  const id = $props.id();
  const values = new SvelteMap<string, string>();
  let saving = $state(false);
  let saved = $state(false);
  let error = $state<Error | null>(null);

  const changed = $derived(report.updated_names ?? []);
  const added = $derived(report.names.filter((name) => !changed.includes(name)));
  const serversByNote = $derived.by(() => {
    const grouped = new Map<string, string[]>();
    for (const { name, note } of report.notes) grouped.set(note, [...(grouped.get(note) ?? []), name]);
    return grouped;
  });
  const missing = $derived(report.missing_secrets ?? []);
  const waiting = $derived([...new Set(missing.flatMap((secret) => secret.servers))]);
  const disabled = $derived((report.disabled_names ?? []).filter((name) => !waiting.includes(name)));
  const lists = $derived([
    { label: isPreview ? "To add" : "Added", names: added },
    { label: isPreview ? "To change" : "Changed", names: changed },
    { label: "Unchanged", names: report.skipped_names ?? [] },
    { label: "Disabled", names: disabled },
  ]);

  let replaceError = $state<Error | null>(null);

  async function replace(server: string) {
    saving = true;
    replaceError = null;
    try {
      await onreplace?.(server);
      saved = false;
    } catch (reason) {
      if (!wasAborted(reason)) replaceError = reason as Error;
    } finally {
      saving = false;
    }
  }

  async function save(event: SubmitEvent) {
    event.preventDefault();
    // The dialog may be closed before the secrets are stored.
    const servers = waiting;
    saving = true;
    error = null;
    try {
      for (const { name } of missing) await registry.setSecret(name, values.get(name) ?? "");
      for (const name of servers) await write({ subject: `server ${name}`, request: { method: "PATCH", path: path`/servers/${name}`, body: { enabled: true } }, preview: false });
      toasts.ok(`${plural(servers.length, "server")} enabled`);
      saved = true;
      onadded?.();
    } catch (reason) {
      error = reason as Error;
    } finally {
      saving = false;
    }
  }
</script>

<div {@attach reveal} role="status" class="bg-raised border-line mt-4 space-y-2 rounded-lg border p-3 text-sm">
  {#each lists.filter((list) => list.names.length > 0) as { label, names } (label)}
    <p class="break-words"><span class="font-semibold">{label}:</span> {names.slice(0, 50).join(", ")}{names.length > 50 ? ` and ${names.length - 50} more` : ""}</p>
  {:else}
    <p>{isPreview ? "No servers to add." : "No servers were added."}</p>
  {/each}
  {#if report.rejected.length > 0 || report.notes.length > 0}
    <ul class="list-disc pl-5">
      {#each report.rejected as rejected (rejected.index)}
        {const server = $derived(rejected.would_replace)}
        <li class="text-bad break-words">
          {rejected.name || `entry ${rejected.index}`}: <WithCode text={plainMessage(rejected.reason)} />{server ? "." : ""}
          {#if server && onreplace}
            <button type="button" class="btn ml-1" disabled={saving} onclick={() => replace(server)}>Replace {server}</button>
          {:else if server}
            After the import, you can choose to replace the server.
          {/if}
        </li>
      {/each}
      {#each serversByNote as [note, servers] (note)}<li class="text-muted break-words">{servers.join(", ")}: <WithCode text={plainMessage(note)} /></li>{/each}
    </ul>
  {/if}
  {#if replaceError}<Problem error={replaceError} />{/if}
  {#if missing.length > 0 && isPreview}
    <p>These servers need values that the file does not contain: {waiting.join(", ")}. You can enter the values after the import.</p>
  {:else if missing.length > 0 && !saved}
    <form class="space-y-3 pt-1" onsubmit={save}>
      <p class="font-semibold">Enter the missing values to enable {waiting.join(", ")}.</p>
      {#each missing as secret, index (secret.name)}
        <div>
          <label class="label" for="{id}-{index}">{secret.description ?? secret.name}</label>
          <input id="{id}-{index}" class="field font-mono text-xs" type="password" autocomplete="off" required oninput={(event) => values.set(secret.name, event.currentTarget.value)} />
          <p class="hint">Used by {secret.servers.join(", ")}. Troupe stores the value encrypted as the secret {secret.name}.</p>
        </div>
      {/each}
      {#if error}<Problem {error} />{/if}
      <button type="submit" class="btn btn-primary" disabled={saving}>{saving ? "Saving …" : "Save and enable"}</button>
    </form>
  {/if}
</div>
