<script lang="ts">
  // A sentence of the node, whose backticks mark code.
  let { text }: { text: string } = $props();
</script>

{#each text.split(/`([^`]+)`/) as part, index (index)}{#if index % 2}<code class="font-mono text-xs">{part}</code>{:else}{part}{/if}{/each}
