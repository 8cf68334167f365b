<script lang="ts">
  // Features whose models are not installed: information, and a button for administrators.
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { NodeStatus } from "$lib/types";
  import InstallModels from "../../../components/InstallModels.svelte";

  let { node }: { node: NodeStatus } = $props();

  const features = $derived(
    (
      [
        { feature: "search", name: "Semantic search", without: "Until the model is installed, only keyword search finds tools.", installed: "Semantic search is installed", state: node.model.state },
        { feature: "speech", name: "Voice", without: "Until the models are installed, the chat has no voice input and does not read answers aloud.", installed: "Voice is installed", state: node.hearing.state },
      ] as const
    ).filter(({ state }) => state === "missing"),
  );
</script>

{#if features.length > 0}
  <section class="panel" aria-label="Optional features">
    <div class="panel-head"><h2>Optional features</h2><span class="text-muted text-xs">not installed</span></div>
    <ul class="divide-line divide-y">
      {#each features as { feature, name, without, installed: text } (feature)}
        <li class="flex flex-wrap items-center gap-x-4 gap-y-2 px-4 py-3 text-sm">
          <p class="min-w-0 flex-1 basis-64"><b class="font-medium">{name}</b><span class="text-muted block">{without}</span></p>
          {#if session.may("admin")}<InstallModels {feature} oninstalled={() => toasts.ok(text)} />{/if}
        </li>
      {/each}
    </ul>
  </section>
{/if}
