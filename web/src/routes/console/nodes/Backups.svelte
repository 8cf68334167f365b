<script lang="ts">
  import { request } from "$lib/api";
  import { cluster } from "$lib/console/cluster.svelte";
  import { saveFile } from "$lib/download";
  import { moment, plural } from "$lib/format";
  import { session } from "$lib/session.svelte";
  import type { Restored } from "$lib/types";
  import Confirm from "../../../components/Confirm.svelte";

  let dialog = $state<"backup" | "restore" | null>(null);
  let passphrase = $state("");
  let files = $state<FileList>();
  let restored = $state.raw<Restored>();

  const last = $derived(cluster.nodes.flatMap(({ figures }) => figures?.last_backup_at ?? []).sort().at(-1));

  function headers(): Record<string, string> {
    const encoded = btoa(String.fromCharCode(...new TextEncoder().encode(passphrase))).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
    return passphrase ? { "troupe-backup-key": `passphrase:${encoded}` } : {};
  }
  async function backUp() {
    const response = await request("GET", "/api/v1/cluster/backup", undefined, { headers: headers() });
    saveFile(`troupe-${new Date().toISOString().slice(0, 10)}.backup`, await response.blob());
  }
  async function restore() {
    restored = await (await request("POST", "/api/v1/cluster/restore?confirm=replace-everything", files?.[0], { headers: headers() })).json();
  }
  function close() {
    [dialog, passphrase, files] = [null, "", undefined];
  }
</script>

{#snippet passphraseField()}
  <label class="label">Passphrase<input type="password" class="field mt-1" autocomplete="off" bind:value={passphrase} /></label>
  <p class="hint">A passphrase encrypts the backup. You need it to restore the backup in another cluster.</p>
{/snippet}

<section class="panel" aria-label="Backups">
  <div class="panel-head">
    <h2 class="mr-auto">Backups</h2>
    {#if session.may("admin")}
      <button type="button" class="btn btn-small" onclick={() => (dialog = "backup")}>Download a backup</button>
      <button type="button" class="btn btn-small btn-danger" onclick={() => (dialog = "restore")}>Restore a backup</button>
    {/if}
  </div>
  <div class="space-y-1 p-4 text-sm" role="status">
    <p class="text-muted">{last ? `Last scheduled backup: ${moment(last)}.` : "No scheduled backup yet. The section [backup] of cluster.toml sets the schedule."}</p>
    {#if restored}
      <p>The backup of {moment(restored.made_at)} is restored: {plural(restored.put, "record")} written, {restored.removed} removed.</p>
      {#if restored.secrets_to_set?.length}<p class="text-warn">Set these secrets again: {restored.secrets_to_set.join(", ")}.</p>{/if}
      {#if restored.documents_without_files}<p class="text-warn">The files of {plural(restored.documents_without_files, "document")} are missing.</p>{/if}
      {#if restored.homes?.length}<p>These servers now have the home folders of the backup: {restored.homes.join(", ")}.</p>{/if}
      {#if restored.homes_incomplete?.length}<p class="text-warn">In the backup, the home folders of these servers are missing or outdated: {restored.homes_incomplete.join(", ")}.</p>{/if}
      {#if restored.keys_of_other_nodes?.length}<p class="text-warn">Revoke the keys of the former nodes, unless you need them: {restored.keys_of_other_nodes.join(", ")}.</p>{/if}
      {#each restored.keys_renamed as { from, to } (from)}<p>The key {from} is now named {to}.</p>{/each}
    {/if}
  </div>
</section>
{#if dialog === "backup"}
  <Confirm title="Download a backup" action="Download" danger={false} onconfirm={backUp} onclose={close}>
    <p>Without a passphrase, conversations and documents are in clear text, and only this cluster can restore the secrets.</p>
    {@render passphraseField()}
  </Confirm>
{:else if dialog === "restore"}
  <Confirm title="Restore a backup" action="Restore" typed="replace-everything" onconfirm={restore} onclose={close}>
    <p>The backup replaces all servers, users, keys, access rules, limits, secrets, conversations and documents.</p>
    <label class="label">Backup file<input type="file" class="mt-1 block text-xs" required bind:files /></label>
    {@render passphraseField()}
  </Confirm>
{/if}
