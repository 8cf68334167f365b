<script lang="ts">
  import { keys } from "$lib/access/api";
  import { duration } from "$lib/format";
  import type { CreatedKey, KeyInfo } from "$lib/types";
  import Confirm from "../../components/Confirm.svelte";
  import CopyBox from "../../components/CopyBox.svelte";
  import Dialog from "../../components/Dialog.svelte";

  let { key, onclose }: { key: KeyInfo; onclose: () => void } = $props();

  const HOUR_MS = 3_600_000;
  // Without an overlap, the key's own session would end before it has shown the new secret.
  const OVERLAPS_MS = [HOUR_MS / 12, HOUR_MS, 24 * HOUR_MS, 7 * 24 * HOUR_MS];
  let overlapMs = $state(24 * HOUR_MS);
  let rotated = $state.raw<CreatedKey>();
</script>

{#if rotated}
  <Dialog title="Key rotated" {onclose}>
    <p class="mb-3 text-sm">Give the new key to each client that uses <b>{rotated.name}</b>. Troupe does not show the key again.</p>
    <CopyBox text={rotated.key} label="Copy key" />
    {#snippet footer()}<button type="button" class="btn" onclick={onclose}>Done</button>{/snippet}
  </Dialog>
{:else}
  <Confirm title="Rotate {key.name}" action="Rotate" onconfirm={async () => void (rotated = await keys.rotate(key.id, overlapMs))} onclose={() => rotated || onclose()}>
    <p>The key gets a new secret. Its name, role, rules and limits stay.</p>
    {#if /^admin(@|$)/.test(key.name)}<p class="text-warn">The command line reads this key from <code class="font-mono text-xs">admin.key</code> in the node's data folder. Put the new key there.</p>{/if}
    <label class="label">The old secret stays valid for<select class="field mt-1" bind:value={overlapMs}>{#each OVERLAPS_MS as ms (ms)}<option value={ms}>{duration(ms)}</option>{/each}</select></label>
  </Confirm>
{/if}
