<script lang="ts">
  // The account at one server, with its state.
  import { renewalWarning } from "$lib/accounts/login";
  import { moment } from "$lib/format";
  import { plainMessage } from "$lib/messages";
  import type { ServerAccount } from "$lib/types";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import WithCode from "../../components/WithCode.svelte";

  let { account, onconnect, ondisconnect }: { account: ServerAccount; onconnect: () => void; ondisconnect: () => void } = $props();

  const isStored = $derived(account.is_connected || account.values.some((value) => value.is_set));
  const action = $derived(!account.is_connected ? "Connect" : account.values.length > 0 ? "Replace credentials" : "Log in again");
  const status = $derived.by(() => {
    if (account.is_untested) return "untested";
    if (account.problem && isStored) return "rejected";
    return account.is_connected ? "connected" : "not_connected";
  });
  const details = $derived.by(() => {
    if (account.is_untested) return `Saved ${moment(account.connected_at)}`;
    if (account.is_connected) {
      const connected = `Connected ${moment(account.connected_at)}`;
      return account.renewed_at === account.connected_at ? connected : `${connected}, credentials renewed ${moment(account.renewed_at)}`;
    }
    if (account.is_automatic) return "Required for calls from the chat and for calls with an API key. MCP clients that send an access token connect automatically.";
    if (account.values.length === 0) return "The service requires a login.";
    return `Requires: ${account.values.map((value) => value.name).join(", ")}`;
  });
</script>

<li class="flex flex-wrap items-center gap-x-4 gap-y-2 px-4 py-3">
  <div class="min-w-0 flex-1 basis-48 text-sm">
    <p class="flex flex-wrap items-center gap-x-2">
      <span class="min-w-0 font-medium break-words">{account.title}</span>
      {#if account.title !== account.server}<code class="text-muted font-mono text-xs break-all">{account.server}</code>{/if}
    </p>
    <p class="text-muted mt-0.5 text-xs">{details}</p>
    {#if account.cannot_renew}<p class="text-warn mt-1 text-xs">{renewalWarning(account)}</p>{/if}
    {#if account.is_untested}<p class="text-warn mt-1 text-xs">The server could not be asked, so the credentials are saved without a test. The next call tests them.</p>{/if}
    {#if account.problem}<p class="text-bad mt-1 text-xs break-words"><WithCode text={plainMessage(account.problem)} /></p>{/if}
  </div>
  <StatusBadge {status} />
  <div class="flex gap-2">
    <button type="button" class={["btn btn-small h-8", !account.is_connected && "btn-primary"]} aria-label="{action}: {account.title}" onclick={onconnect}>
      {action}
    </button>
    {#if isStored}
      <button type="button" class="btn btn-small btn-danger h-8" aria-label="Disconnect: {account.title}" onclick={ondisconnect}>Disconnect</button>
    {/if}
  </div>
</li>
