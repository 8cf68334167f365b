<script lang="ts">
  // The manual: contents, search and one page. It needs no sign-in.
  import { router } from "svelte-spa-router";
  import { CONTENTS, manualHref } from "$lib/manual/addresses";
  import { readChapters, readPage } from "$lib/manual/api";
  import { type Chapter, render } from "$lib/manual/pages";
  import { param } from "$lib/query";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import Loaded from "../../components/Loaded.svelte";
  import QuerySearch from "../../components/QuerySearch.svelte";
  import ManualHits from "./ManualHits.svelte";
  import ManualText from "./ManualText.svelte";

  const chapters = new Resource<Chapter[]>();
  const text = new Resource<ReturnType<typeof render>>();
  const page = $derived(/^\/manual\/([\w/-]+)$/.exec(router.location)?.[1] ?? CONTENTS);
  const search = $derived(param("search").trim());
  const order = $derived([{ page: CONTENTS, title: "Contents" }, ...(chapters.data ?? []).flatMap(({ pages }) => pages)]);
  const position = $derived(order.findIndex((entry) => entry.page === page));
  const [previous, next] = $derived(position < 0 ? [] : [order[position - 1], order[position + 1]]);
  const outline = $derived(text.data?.sections.filter(({ level }) => level === 2) ?? []);

  chapters.load(readChapters);
  $effect.pre(() => {
    const wanted = page;
    text.clear();
    text.load(async () => render(wanted, await readPage(wanted)));
  });
</script>

<svelte:head><title>{order[position]?.title ?? "Page"} · Manual · Troupe</title></svelte:head>
<div class="bg-surface flex h-full flex-col">
  <div class="border-line flex items-center gap-3 border-b px-4 py-2">
    <a class="font-semibold hover:underline lg:w-56" href={manualHref()}>Manual</a>
    <div role="search" class="max-w-md min-w-0 flex-1"><QuerySearch label="Search the manual" class="w-full" /></div>
    {#if !session.me}<a class="btn ml-auto" href="#/login">Sign in</a>{/if}
  </div>
  <div class="flex min-h-0 flex-1">
    <nav aria-label="Manual" class="border-line hidden w-60 shrink-0 overflow-y-auto border-r px-2 pb-4 text-sm lg:block">
      {#each chapters.data ?? [] as { heading, pages } (heading)}
        <p class="eyebrow mt-4 mb-1 px-2">{heading}</p>
        {#each pages as entry (entry.page)}
          {const isOpen = $derived(entry.page === page)}
          <a href={manualHref(entry.page)} aria-current={isOpen ? "page" : undefined} class={["block rounded-md px-2 py-1", isOpen ? "bg-accent-soft text-accent font-medium" : "text-muted hover:bg-raised"]} {@attach (link) => void (isOpen && link.scrollIntoView({ block: "nearest" }))}>{entry.title}</a>
          {#each isOpen ? outline : [] as { heading, anchor } (anchor)}
            <a href={manualHref(page, anchor)} class="border-line text-muted hover:text-ink ml-3 block border-l py-1 pl-3 text-xs">{heading}</a>
          {/each}
        {/each}
      {/each}
    </nav>
    {#key search ? null : page}
      <div class="relative min-w-0 flex-1 overflow-y-auto">
        <div class="mx-auto max-w-3xl px-4 py-6 sm:px-8">
          {#if search}
            <ManualHits {search} />
          {:else}
            <Loaded resource={text}>{#snippet children({ html })}<ManualText {html} heading={param("heading")} />{/snippet}</Loaded>
            <nav aria-label="Previous and next page" class="border-line mt-10 flex gap-4 border-t pt-4 text-sm">
              {#if previous}<a class="link" rel="prev" href={manualHref(previous.page)}>Previous: {previous.title}</a>{/if}
              {#if next}<a class="link ml-auto text-right" rel="next" href={manualHref(next.page)}>Next: {next.title}</a>{/if}
            </nav>
          {/if}
        </div>
      </div>
    {/key}
  </div>
</div>
