<script lang="ts">
  // The exact arguments of a call. Long values are folded; with `whole`, they scroll.
  import { argumentsOf } from "$lib/approvals/arguments";
  import { count } from "$lib/format";
  import { scrollable } from "$lib/scrollable";
  import LongText from "../../components/LongText.svelte";

  let { value, whole = false }: { value: unknown; whole?: boolean } = $props();
  const rows = $derived(argumentsOf(value));
</script>

{#if rows.length === 0}
  <p class="text-muted text-sm">No arguments</p>
{:else}
  <dl class="grid grid-cols-[fit-content(40%)_minmax(0,1fr)] gap-x-4 gap-y-1.5 text-sm">
    {#each rows as { name, text, isJson } (name)}
      {const font = $derived(isJson ? "font-mono text-xs leading-5" : "")}
      <dt class="text-muted break-words"><bdi>{name}</bdi></dt>
      <dd>
        {#if whole}
          <div class="max-h-80 overflow-y-auto" {@attach scrollable(name)}><bdi class={["block break-words whitespace-pre-wrap", font]}>{text}</bdi></div>
          <!-- Many systems hide scroll bars. A value that scrolls has a tabindex. -->
          <p class="text-warn border-line hidden border-t pt-1 text-xs [[tabindex]+&]:block">Scroll to read all {count(text.length)} characters.</p>
        {:else}
          <LongText {text} class={font} />
        {/if}
      </dd>
    {/each}
  </dl>
{/if}
