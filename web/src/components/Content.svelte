<script lang="ts">
  // The result of a tool, resource or prompt: readable content, and the rest as JSON.
  import { contentOf, parseJson } from "$lib/mcp";
  import JsonView from "./JsonView.svelte";

  let { result }: { result: unknown } = $props();
  const parts = $derived(contentOf(result));
</script>

{#if parts.length === 0}
  <JsonView value={result} label="result" />
{:else}
  <div class="space-y-2">
    {#each parts as part, index (index)}
      {#if part.kind === "text"}
        {const json = $derived(parseJson(part.text))}
        {#if json !== undefined}
          <JsonView value={json} label="result" class="max-h-80" />
        {:else}
          <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
          <pre class="bg-sunken border-line max-h-80 overflow-auto rounded-lg border p-3 font-mono text-xs leading-relaxed break-words whitespace-pre-wrap" tabindex="0">{part.text}</pre>
        {/if}
      {:else if part.kind === "image"}
        <img src={part.source} alt="Image from the result ({part.mime})" class="border-line max-h-96 rounded-lg border" />
      {:else if part.kind === "link"}
        <p class="text-sm">Resource: <code class="font-mono text-xs">{part.uri}</code></p>
      {:else}
        <JsonView value={part.value} label="result" />
      {/if}
    {/each}
  </div>
{/if}
