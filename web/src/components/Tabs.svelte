<script lang="ts">
  // Sub-pages of a place, as links.
  import { router } from "svelte-spa-router";

  type Tab = { href: string; text: string; count?: number | null; exact?: boolean };
  let { tabs, label, query = "" }: { tabs: Tab[]; label: string; query?: string } = $props();

  /** On a narrow screen, the current tab may be beyond the edge. */
  function comeIntoView(tab: HTMLElement) {
    tab.scrollIntoView({ block: "nearest", inline: "nearest" });
  }
  function isCurrent(tab: Tab): boolean {
    return router.location === tab.href || (!tab.exact && router.location.startsWith(`${tab.href}/`));
  }
</script>

<nav aria-label={label} class="scroll-x border-line -mb-px border-b">
  <ul class="flex gap-1">
    {#each tabs as tab (tab.href)}
      {const current = $derived(isCurrent(tab))}
      <li>
        <a
          href="#{tab.href}{query}"
          aria-current={current ? "page" : undefined}
          {@attach current && comeIntoView}
          class={[
            "flex h-10 items-center gap-2 border-b-2 px-3 text-sm font-medium whitespace-nowrap -outline-offset-2",
            current ? "border-accent text-ink" : "text-muted hover:text-ink hover:border-line-strong border-transparent",
          ]}
        >
          {tab.text}
          {#if tab.count != null}<span class="bg-raised border-line text-muted text-2xs rounded-full border px-1.5 tabular-nums">{tab.count}</span>{/if}
        </a>
      </li>
    {/each}
  </ul>
</nav>
