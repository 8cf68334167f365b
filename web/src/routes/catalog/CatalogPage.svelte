<script lang="ts">
  import Library from "@lucide/svelte/icons/library";
  import { catalogs, type EntryChoice, publisherOf, readCategories } from "$lib/catalog";
  import { serverHref } from "$lib/console/addresses";
  import { plural } from "$lib/format";
  import { FOLLOW_MS, polled } from "$lib/polled.svelte";
  import { param, withParams } from "$lib/query";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import Empty from "../../components/Empty.svelte";
  import Loaded from "../../components/Loaded.svelte";
  import QuerySearch from "../../components/QuerySearch.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import CategoryIcon from "./CategoryIcon.svelte";
  import EntryDialog from "./EntryDialog.svelte";
  import Outdated from "./Outdated.svelte";
  import Sources from "./Sources.svelte";

  const PARTIAL_POLL_MS = 5_000;
  const isAdmin = session.may("admin");
  const sources = polled(FOLLOW_MS, (signal) => catalogs.list({ signal }));
  const pollMs = $derived(sources.data?.some((catalog) => catalog.is_partial) ? PARTIAL_POLL_MS : null);
  const hasBuiltin = $derived(sources.data?.some((catalog) => catalog.is_builtin));
  const categories = polled(() => null, async (signal) => (hasBuiltin ? readCategories({ signal }) : []));
  const entries = polled(() => pollMs, (signal) => catalogs.search(param("search"), param("cursor"), { signal }));
  const requests = polled(10_000, (signal) => catalogs.requests({ signal }));
  const outdated = polled(() => null, async (signal) => (isAdmin ? catalogs.outdated({ signal }) : []));
  let opened = $state.raw<{ entry: EntryChoice; atOnce: boolean } | null>(null);

  const shownRequests = $derived(requests.data?.items.filter(({ state }) => !isAdmin || state === "pending") ?? []);

  function read() {
    for (const resource of [sources, entries, requests, outdated]) resource.read();
  }
  function close() {
    opened = null;
    read();
  }
  function reject(entry: EntryChoice) {
    catalogs.reject(entry).then(read, (error) => toasts.failed("Request not rejected", error));
  }
</script>

<Loaded resource={sources}>
  {#snippet children(list)}
    <div class={["grid grid-cols-1 items-start gap-4", list.length > 0 ? "lg:grid-cols-[minmax(0,1fr)_24rem]" : "mx-auto max-w-2xl"]}>
      <section class="panel" aria-label="Entries" aria-busy={entries.loading}>
        {#if list.length === 0}
          <Empty title="No catalogue yet" icon={Library}>
            {#if isAdmin}A catalogue lists servers that install in one step. You can also <a class="link" href="#/registry">add a server by its URL or command</a>.{:else}Ask an administrator to add a catalogue.{/if}
          </Empty>
        {:else}
          <div class="border-line border-b p-3" {@attach (bar) => bar.querySelector("input")?.focus()}><QuerySearch label="Search the catalogue" class="w-full" /></div>
          {#if categories.data?.length}
            <nav class="border-line flex flex-wrap gap-1 border-b p-3" aria-label="Categories">
              {#each ["", ...categories.data] as search (search)}
                {const isCurrent = $derived(search === param("search"))}
                <a class={["btn btn-small", isCurrent && "bg-accent-soft border-accent"]} aria-current={isCurrent} href="#{withParams({ search })}">{search || "All"}</a>
              {/each}
            </nav>
          {/if}
          <Loaded resource={entries}>
            {#snippet children(page)}
              <ul class="divide-line divide-y text-sm">
                {#each page.items as { name, catalog, title, description, version, status, distributions, installed_as, recipe } (`${catalog} ${name}`)}
                  <li class="flex items-center gap-3 px-4 py-2.5">
                    <CategoryIcon category={recipe?.category} />
                    <div class="min-w-0 flex-1 break-words">
                      <button type="button" class="hover:text-accent min-h-6 max-w-full text-left font-medium" onclick={() => (opened = { entry: { name, catalog }, atOnce: false })}>{title || name}</button>
                      <span class="text-muted text-xs">by {publisherOf(name)}</span>
                      {#if recipe}<span class="chip">{recipe.category}</span>{/if}
                      {#if recipe?.is_tested === false}<span class="chip">not tested</span>{/if}
                      {#if installed_as.length > 0}<span class="chip">installed</span>{/if}
                      {#if status !== "active"}<StatusBadge {status} />{/if}
                      <p class="text-muted">{description}</p>
                      <p class="text-faint text-xs">{[`${name} ${version}`, distributions.join(", ") || "not installable", list.length > 1 && catalog].filter(Boolean).join(" · ")}</p>
                    </div>
                    {#if installed_as[0]}
                      <a class="btn btn-small" href={serverHref(installed_as[0])} aria-label="Open {installed_as[0]}">Open</a>
                    {:else if distributions.length > 0}
                      {const action = $derived(isAdmin ? "Install" : "Request")}
                      <button type="button" class="btn btn-small" aria-label="{action} {name}" onclick={() => (opened = { entry: { name, catalog }, atOnce: true })}>{action}</button>
                    {/if}
                  </li>
                {/each}
              </ul>
              {#if page.total === 0}<Empty title="No matching servers">Try other search terms.</Empty>{/if}
              <footer class="border-line text-muted flex items-center justify-between gap-3 border-t px-4 py-2 text-xs">
                <span aria-live="polite">{plural(page.total, "server")}</span>
                {#if page.next_cursor}<a class="btn btn-small" href="#{withParams({ cursor: page.next_cursor })}">Next page</a>{/if}
              </footer>
            {/snippet}
          </Loaded>
        {/if}
      </section>
      <div class="space-y-4">
        {#if shownRequests.length > 0}
          <section class="panel" aria-label="Requests">
            <div class="panel-head"><h2>{isAdmin ? "Requests" : "Your requests"}</h2></div>
            <ul class="divide-line divide-y text-sm">
              {#each shownRequests as { entry: name, catalog, requester, reason, state }, index (index)}
                <li class="flex flex-wrap items-center gap-2 px-4 py-2">
                  <p class="min-w-0 flex-1 basis-48 break-words">{name}<span class="text-muted block text-xs">{[requester, reason].filter(Boolean).join(": ")}</span></p>
                  {#if isAdmin}
                    <button type="button" class="btn btn-small" aria-label="Review {name}" onclick={() => (opened = { entry: { name, catalog }, atOnce: false })}>Review</button>
                    <button type="button" class="btn btn-small btn-danger" aria-label="Reject {name}" onclick={() => reject({ name, catalog })}>Reject</button>
                  {:else}<StatusBadge status={state} />{/if}
                </li>
              {/each}
            </ul>
          </section>
        {/if}
        {#if isAdmin}<Outdated known={outdated.data ?? []} onchanged={read} />{/if}
        {#if isAdmin}<Sources {list} onchanged={read} />{/if}
      </div>
    </div>
  {/snippet}
</Loaded>
{#if opened}<EntryDialog {...opened} onclose={close} />{/if}
