<script lang="ts">
  // The mark behind the name of a document that no longer equals its file.
  import { STALE_TEXTS, type StaleReason } from "$lib/documents/stale";

  let { reason }: { reason?: StaleReason | null } = $props();
  // Any server can return passages, so the reason may be unknown.
  const texts = $derived(reason ? STALE_TEXTS[reason] : undefined);
</script>

{#if texts}<span class="bg-warn-soft border-warn/40 rounded border px-1 text-xs whitespace-nowrap" title={texts.sentence}>{texts.label}</span>{/if}
