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
  let repeated = $state("");
  let withoutSecrets = $state(false);
  let files = $state<FileList>();
  let restored = $state.raw<Restored>();

  const last = $derived(cluster.nodes.flatMap(({ figures }) => figures?.last_backup_at ?? []).sort().at(-1));
  const kept = $derived(restored?.withdrawals);
  const lists = $derived<[string, string[] | undefined][]>([
    ["These keys stay revoked", kept?.revoked_keys],
    ["These keys keep their new secrets", kept?.rotated_keys],
    ["These users were deactivated or removed, and stay deactivated until you activate them", kept?.deactivated_users],
    ["These users stay demoted", kept?.demoted_users],
    ["These groups stay without the rights that they lost", kept?.demoted_groups],
    ["These users keep their end dates", kept?.ending_users],
    ["These later rules stay until you remove them", kept?.kept_rules],
    ["These rules were removed, and allow nothing until you add them again", kept?.ended_rules],
    ["These later versions of rules are undone", kept?.reverted_rules],
    ["These users get back a role, a group or servers", restored?.returned_rights?.map(({ user }) => user)],
    ["The files that these servers keep outside a private home folder were not restored", restored?.servers_with_outside_files],
  ]);

  function headers(): Record<string, string> {
    const encoded = btoa(String.fromCharCode(...new TextEncoder().encode(passphrase))).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
    return passphrase ? { "troupe-backup-key": `passphrase:${encoded}` } : {};
  }
  async function backUp() {
    if (passphrase !== repeated) throw new Error("The passphrases differ. Enter both again.");
    const response = await request("GET", "/api/v1/cluster/backup", undefined, { headers: headers() });
    saveFile(`troupe-${new Date().toISOString().slice(0, 10)}.backup`, await response.blob());
  }
  async function restore() {
    const query = `confirm=replace-everything${withoutSecrets ? "&without_secrets=true" : ""}`;
    restored = await (await request("POST", `/api/v1/cluster/restore?${query}`, files?.[0], { headers: headers() })).json();
  }
  function close() {
    [dialog, passphrase, repeated, withoutSecrets, files] = [null, "", "", false, undefined];
  }
</script>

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
      {#if restored.chat_files_missing}<p class="text-warn">The backup lacks {plural(restored.chat_files_missing, "file")} with results of chats.</p>{/if}
      {#if restored.homes?.length}<p>These servers now have the home folders of the backup: {restored.homes.join(", ")}.</p>{/if}
      {#if restored.homes_incomplete?.length}<p class="text-warn">In the backup, the home folders of these servers are missing or outdated: {restored.homes_incomplete.join(", ")}.</p>{/if}
      {#if restored.keys_of_other_nodes?.length}<p class="text-warn">Revoke the keys of the former nodes, unless you need them: {restored.keys_of_other_nodes.join(", ")}.</p>{/if}
      {#each lists as [text, names] (text)}{#if names?.length}<p>{text}: {names.join(", ")}.</p>{/if}{/each}
      {#if !kept?.are_complete}<p class="text-warn">This cluster does not know all that was withdrawn after the backup. Repeat the revocations, deactivations, demotions and erasures since then.</p>{/if}
      {#each restored.keys_renamed as { from, to } (from)}<p>The key {from} is now named {to}.</p>{/each}
    {/if}
  </div>
</section>
{#if dialog === "backup"}
  <Confirm title="Download a backup" action="Download" danger={false} onconfirm={backUp} onclose={close}>
    <p>A passphrase of at least 12 characters encrypts the backup. Keep it on another machine too, because a new cluster needs it for the restore.</p>
    <label class="label">Passphrase<input type="password" class="field mt-1" autocomplete="new-password" required minlength="12" bind:value={passphrase} /></label>
    <label class="label">Repeat the passphrase<input type="password" class="field mt-1" autocomplete="new-password" required bind:value={repeated} /></label>
  </Confirm>
{:else if dialog === "restore"}
  <Confirm title="Restore a backup" action="Restore" typed="replace-everything" onconfirm={restore} onclose={close}>
    <p>The backup replaces all servers, users, keys, access rules, limits, secrets, conversations and documents.</p>
    <label class="label">Backup file<input type="file" class="mt-1 block text-xs" required bind:files /></label>
    <label class="label">Passphrase<input type="password" class="field mt-1" autocomplete="off" bind:value={passphrase} /></label>
    <p class="hint">This cluster needs no passphrase for its own backups.</p>
    <label class="flex items-center gap-2"><input type="checkbox" bind:checked={withoutSecrets} />Restore without secrets</label>
  </Confirm>
{/if}
