<script lang="ts">
  // What the sandbox has refused and still does not allow.
  import { path } from "$lib/api";
  import { allowing, PERMISSION_TEXTS, type Permission } from "$lib/sandbox";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Managed from "../../components/Managed.svelte";

  let { name, refused, onchanged }: { name: string; refused: Permission[]; onchanged: () => void } = $props();

  let chosen = $state<Permission | null>(null);

  const textOf = ({ kind, value }: Permission) => `${PERMISSION_TEXTS[kind]} ${value}`;
</script>

{#if refused.length > 0}
  <section class="bg-warn-soft border-warn/40 mb-4 space-y-2 rounded-xl border p-4 text-sm" aria-label="Refused by the sandbox">
    <h2>Refused by the sandbox</h2>
    {#each refused as permission (textOf(permission))}
      <p class="flex items-center justify-between gap-3">
        <span class="min-w-0 break-words">{PERMISSION_TEXTS[permission.kind]} <code class="font-mono text-xs">{permission.value}</code></span>
        <button type="button" class="btn btn-small" aria-label="Allow: {textOf(permission)}" onclick={() => (chosen = permission)}>Allow</button>
      </p>
    {/each}
  </section>
{/if}
{#if chosen}
  {const permission = $derived(chosen)}
  <ConfirmChange title="Add a permission to {name}" action="Allow" danger={false} onclose={() => (chosen = null)} request={{ method: "PATCH", path: path`/servers/${name}`, body: { sandbox: allowing(permission) } }} ondone={onchanged}>
    <Managed table="servers" {name} warns />
    <p class="break-words">{PERMISSION_TEXTS[permission.kind]} <code class="font-mono text-xs">{permission.value}</code></p>
    <p>The server or one of its callers has chosen this {permission.kind === "host" ? "host" : "path"}. Allow only what the server needs for its purpose. The server restarts.</p>
  </ConfirmChange>
{/if}
