<script lang="ts">
  // The tools that need no approval in any of the person's chats.
  import ShieldCheck from "@lucide/svelte/icons/shield-check";
  import { allowedForGood, loadAllowed, revokeForGood } from "$lib/chat/allowed.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { AllowedTool } from "$lib/types";
  import Dialog from "../../components/Dialog.svelte";

  let isShown = $state(false);
  const tools = $derived(allowedForGood.data ?? []);
  // Another person may have signed in since.
  allowedForGood.clear();
  void loadAllowed();

  function show() {
    isShown = true;
    void loadAllowed();
  }

  function revoke(tool: AllowedTool) {
    revokeForGood(tool).catch((error: unknown) => toasts.failed("Tool not revoked", error));
  }
</script>

{#if tools.length > 0}
  <button type="button" class="btn btn-quiet btn-small shrink-0" onclick={show}>
    <ShieldCheck class="size-3.5" aria-hidden="true" /><span class="max-sm:sr-only">Allowed tools</span>
  </button>
{/if}
{#if isShown}
  <Dialog title="Allowed for good" onclose={() => (isShown = false)}>
    <p class="text-muted mb-3 text-sm">{tools.length > 0 ? "Your chats call these tools without asking. A tool whose definition has changed asks again." : "You have allowed no tool for good."}</p>
    <ul class="space-y-2">
      {#each tools as allowed (allowed)}
        {const name = $derived(`${allowed.server}/${allowed.tool}`)}
        <li class="flex items-center justify-between gap-3">
          <code class="min-w-0 font-mono text-xs break-all">{name}</code>
          <button type="button" class="btn btn-small" aria-label="Revoke {name}" onclick={() => revoke(allowed)}>Revoke</button>
        </li>
      {/each}
    </ul>
  </Dialog>
{/if}
