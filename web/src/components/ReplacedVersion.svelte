<script lang="ts">
  // Says that a document has a newer version.
  import { link } from "svelte-spa-router";
  import type { Document } from "$lib/types";

  let { document, onleave }: { document?: Document; onleave?: () => void } = $props();
</script>

{#if document?.replaced_by}
  <p class="bg-warn-soft border-warn/40 w-full rounded-lg border p-3 text-sm">
    This is version {document.version}, which has been replaced.
    <a class="link underline" href="/documents/{document.replaced_by}" use:link onclick={onleave}>Open the current version</a>
  </p>
{/if}
