<script lang="ts">
  // The tools whose calls need no approval in this conversation.
  import X from "@lucide/svelte/icons/x";

  let { tools, onrevoke }: { tools: string[]; onrevoke: (tool: string) => void } = $props();
</script>

{#if tools.length > 0}
  <div class="text-muted flex max-h-24 flex-wrap items-center gap-1.5 overflow-y-auto p-1 text-xs" role="group" aria-label="Allowed in this chat">
    Allowed in this chat:
    {#each tools as tool (tool)}
      <button type="button" class="btn btn-small max-w-full" aria-label="Revoke {tool}" title="Revoke {tool}" onclick={() => onrevoke(tool)}>
        <code class="truncate font-mono">{tool}</code><X class="size-3.5 shrink-0" aria-hidden="true" />
      </button>
    {/each}
  </div>
{/if}
