<script lang="ts">
  import type { Snippet } from "svelte";

  let { title, children }: { title: string; children: Snippet } = $props();
</script>

<div class="space-y-1.5 px-4 py-3"><h3 class="eyebrow">{title}</h3>{@render children()}</div>
