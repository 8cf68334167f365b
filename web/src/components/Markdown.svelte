<script lang="ts" module>
  // The renderer is a chunk of its own, as are formulas and colours; until they are here the text is shown as it came.
  let renderer = $state.raw<typeof import("$lib/chat/markdown") | null>(null);
</script>

<script lang="ts">
  import { untrack } from "svelte";
  import { copyCode } from "$lib/clipboard";

  let { text, sources = 0, oncite }: { text: string; sources?: number; oncite?: (number: number) => void } = $props();

  import("$lib/chat/markdown").then((module) => (renderer = module));

  /** A long answer may come all at once: it is drawn over several frames, so that none holds up the page. */
  const CHARS_A_FRAME = 1_000;
  let shown = $state(untrack(() => text.slice(0, CHARS_A_FRAME)));
  /** Counts what was loaded, so that the text is drawn again. */
  let loaded = $state(0);
  const answer = $derived(renderer?.blocksOfAnswer());
  const blocks = $derived(answer?.render(shown, { sources, loaded }));

  $effect(() => {
    if (shown === text || !renderer) return;
    const next = text.slice(0, (text.startsWith(shown) ? shown.length : 0) + CHARS_A_FRAME);
    const frame = requestAnimationFrame(() => (shown = next));
    return () => cancelAnimationFrame(frame);
  });
  $effect(() => {
    renderer?.prepare(shown).then((isNew) => isNew && loaded++, () => {});
  });

  function clicked(event: MouseEvent) {
    const button = event.target instanceof Element ? event.target.closest<HTMLButtonElement>("button") : null;
    if (button?.dataset.cite) return oncite?.(Number(button.dataset.cite));
    copyCode(event);
  }
</script>

<!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_static_element_interactions (the buttons inside are real ones) -->
<div class="prose" onclick={clicked}>
  {#if blocks}
    {#each blocks as html, index (index)}{@html html}{/each}
  {:else}
    <p class="whitespace-pre-wrap [unicode-bidi:plaintext]" dir="auto">{text}</p>
  {/if}
</div>
