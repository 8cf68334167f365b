<script lang="ts">
  // A table that scrolls sideways on a narrow screen. Screen readers announce its caption.
  import type { Snippet } from "svelte";
  import { scrollable } from "$lib/scrollable";

  let { label, caption = label, children }: { label: string; caption?: string; children: Snippet } = $props();
</script>

<div class="scroll-x" {@attach scrollable(label)}>
  <table class="table">
    <caption class="sr-only">{caption}</caption>
    {@render children()}
  </table>
</div>
