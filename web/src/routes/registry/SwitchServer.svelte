<script lang="ts">
  // Enables or disables a server; asks first if a setup file would undo it.
  import { onMount } from "svelte";
  import { path } from "$lib/api";
  import { sourceOf } from "$lib/managed.svelte";
  import { registry } from "$lib/registry";
  import { toasts } from "$lib/toasts.svelte";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Managed from "../../components/Managed.svelte";

  let { name, enabled, onclose, onchanged }: { name: string; enabled: boolean; onclose: () => void; onchanged: () => void } = $props();

  const action = $derived(enabled ? "Enable" : "Disable");
  let asks = $state(false);

  onMount(() => {
    const failure = enabled ? "Server not enabled" : "Server not disabled";
    asks = sourceOf("servers", name) !== undefined;
    if (asks) return;
    registry.change(name, action, { enabled }).then(onchanged, (error) => toasts.failed(failure, error));
    onclose();
  });
</script>

{#if asks}
  <ConfirmChange title="{action} {name}" {action} danger={!enabled} request={{ method: "PATCH", path: path`/servers/${name}`, body: { enabled } }} ondone={onchanged} {onclose}>
    <Managed table="servers" {name} warns />
  </ConfirmChange>
{/if}
