<script lang="ts">
  // A heading with optional tabs, above content that scrolls. `width` is a class such as `max-w-3xl`.
  import type { ComponentProps, Snippet } from "svelte";
  import Tabs from "./Tabs.svelte";

  let { title, tabs, width = "max-w-[96rem]", children }: { title: string; tabs?: ComponentProps<typeof Tabs>["tabs"]; width?: string; children: Snippet } = $props();
</script>

<div class="flex h-full min-h-0 flex-col">
  <header class={["bg-surface px-4 pt-3 md:px-6", !tabs && "pb-3"]}><h1>{title}</h1>{#if tabs}<div class="mt-1"><Tabs {tabs} label={title} /></div>{/if}</header>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
  <div class="border-line min-h-0 flex-1 overflow-y-auto border-t -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
    <div class={["mx-auto p-3 md:p-6", width]}>{@render children()}</div>
  </div>
</div>
