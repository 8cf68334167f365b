<script lang="ts">
  // A rendered page of the manual, opened at a heading.
  import { copyCode } from "$lib/clipboard";
  import { ID_PREFIX } from "$lib/manual/pages";

  let { html, heading }: { html: string; heading: string } = $props();
  let article: HTMLElement;

  $effect(() => {
    const target = document.getElementById(ID_PREFIX + heading) ?? article.querySelector("h1");
    const show = () => target?.scrollIntoView();
    show();
    // An image moves the heading when it arrives.
    for (const image of article.querySelectorAll("img")) image.onload = heading ? show : null;
    // The page also appears when the search field is emptied, and typing must go on there.
    if (!(document.activeElement instanceof HTMLInputElement)) target?.focus({ preventScroll: true });
  });
</script>

<!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_noninteractive_element_interactions (the buttons inside are real ones) -->
<article bind:this={article} class="prose manual" onclick={copyCode}>{@html html}</article>

<style>
  .manual :global {
    :is(h1, h2, h3, h4) {
      scroll-margin-top: 1.5rem;
      outline: none;
    }
    h1 {
      font-size: 1.75em;
      margin-top: 0;
    }
    h2 {
      font-size: 1.3em;
      margin-top: 1.6em;
    }
    figcaption {
      color: var(--color-muted);
      font: 0.8em/2 var(--font-mono);
    }
    /* The button must not hide the end of a command. */
    pre {
      padding-right: 4.5em;
    }
    /* A wide table scrolls instead of breaking its words. */
    table {
      overflow-wrap: normal;
    }
    code code {
      all: unset;
    }
  }
</style>
