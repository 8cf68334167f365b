<script lang="ts">
  // For administrators: the missing models that have limited an answer, with a button that installs them.
  import { isUnavailable, missingFor } from "$lib/models";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import InstallModels from "../../components/InstallModels.svelte";

  let { feature }: { feature: keyof typeof TEXTS } = $props();

  const TEXTS = {
    search: { without: "Without the model for semantic search, only keywords find tools.", installed: "Semantic search is installed." },
    documents: { without: "Without the models for semantic search, only keywords find passages.", installed: "Semantic search is installed." },
    images: { without: "Without the models for images, Troupe cannot read photos, scans and screenshots.", installed: "The models for images are installed. Ask again." },
  };

  /** Without the reranking model alone, semantic search still finds passages. */
  async function isMissing(): Promise<boolean> {
    return isUnavailable(await missingFor(feature === "documents" ? "search" : feature));
  }
</script>

{#if session.may("admin")}
  {#await isMissing() then missing}
    {#if missing}
      <div class="flex flex-wrap items-center gap-x-4 gap-y-2 text-sm" role="note" aria-label="Missing models">
        <p class="text-muted min-w-0 flex-1 basis-56">{TEXTS[feature].without}</p>
        <InstallModels {feature} oninstalled={() => toasts.ok(TEXTS[feature].installed)} />
      </div>
    {/if}
  {:catch}
    <!-- the answer is complete without the offer -->
  {/await}
{/if}
