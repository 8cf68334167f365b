<script lang="ts">
  // Says that a document has a newer version, or no longer equals its file.
  import { STALE_TEXTS } from "$lib/documents/stale";
  import type { Document } from "$lib/types";

  let { document, onleave }: { document?: Document; onleave?: () => void } = $props();
</script>

{#if document?.replaced_by}
  <p class="bg-warn-soft border-warn/40 w-full rounded-lg border p-3 text-sm">
    This is version {document.version}, which {document.problem ? "could not be read" : "has been replaced"}.
    <a class="link underline" href="#/documents/{document.replaced_by}" onclick={onleave}>Open the current version</a>
  </p>
{:else if document?.stale}
  <p class="bg-warn-soft border-warn/40 w-full rounded-lg border p-3 text-sm">{STALE_TEXTS[document.stale].sentence}</p>
{/if}
