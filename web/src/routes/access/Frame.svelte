<script lang="ts">
  // A page with a fixed head.
  import type { Snippet } from "svelte";

  let { title, head, children }: { title: string; head?: Snippet; children: Snippet } = $props();
</script>

<svelte:head><title>{title} · Troupe</title></svelte:head>
<div class="flex h-full min-h-0 flex-col">
  <header class="bg-surface px-4 pt-3 md:px-6">{#if head}{@render head()}{:else}<h1 class="pb-3">{title}</h1>{/if}</header>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
  <div class="border-line min-h-0 flex-1 overflow-y-auto border-t -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
    <div class="mx-auto max-w-[96rem] p-3 md:p-6">{@render children()}</div>
  </div>
</div>
