<script lang="ts">
  // A fixed head above content that scrolls. The head has the title, unless `head` replaces it.
  // `layout` has the classes of the content, such as `max-w-3xl`.
  import ArrowLeft from "@lucide/svelte/icons/arrow-left";
  import type { ComponentProps, Snippet } from "svelte";
  import Tabs from "./Tabs.svelte";

  type Props = { title: string; back?: { text: string; href: string }; head?: Snippet; tabs?: ComponentProps<typeof Tabs>["tabs"]; query?: string; layout?: string; children: Snippet };
  let { title, back, head, tabs, query, layout = "max-w-[96rem]", children }: Props = $props();
</script>

<div class="flex h-full min-h-0 flex-col">
  <header class={["bg-surface px-4 pt-3 md:px-6", !tabs && "pb-3"]}>
    {#if back}<a href={back.href} class="text-muted hover:text-ink mb-1 inline-flex items-center gap-1 text-xs font-medium"><ArrowLeft class="size-3.5" aria-hidden="true" />{back.text}</a>{/if}
    <div class="flex flex-wrap items-center gap-x-3 gap-y-2">{#if head}{@render head()}{:else}<h1>{title}</h1>{/if}</div>
    {#if tabs}<div class="mt-1"><Tabs {tabs} {query} label={title} /></div>{/if}
  </header>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
  <div class="border-line min-h-0 flex-1 overflow-y-auto border-t -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
    <div class={["mx-auto p-3 md:p-6", layout]}>{@render children()}</div>
  </div>
</div>
