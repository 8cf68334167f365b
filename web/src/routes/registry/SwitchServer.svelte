<script lang="ts">
  // Enables or disables a server; asks first if a setup file would undo it.
  import { onMount } from "svelte";
  import { sourceOf } from "$lib/managed.svelte";
  import { registry } from "$lib/registry";
  import { toasts } from "$lib/toasts.svelte";
  import Confirm from "../../components/Confirm.svelte";
  import Managed from "../../components/Managed.svelte";

  let { name, enabled, onclose, onchanged }: { name: string; enabled: boolean; onclose: () => void; onchanged: () => void } = $props();

  const action = $derived(enabled ? "Enable" : "Disable");
  const change = () => registry.change(name, { enabled }).then(onchanged);
  let asks = $state(false);

  onMount(() => {
    const failure = enabled ? "Server not enabled" : "Server not disabled";
    asks = sourceOf("servers", name) !== undefined;
    if (asks) return;
    change().catch((error) => toasts.failed(failure, error));
    onclose();
  });
</script>

{#if asks}
  <Confirm title="{action} {name}" {action} danger={!enabled} onconfirm={change} {onclose}><Managed table="servers" {name} warns /></Confirm>
{/if}
