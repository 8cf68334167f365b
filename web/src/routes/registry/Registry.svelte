<script lang="ts">
  import { session } from "$lib/session.svelte";
  import Tabs from "../../components/Tabs.svelte";
  import CatalogPage from "../catalog/CatalogPage.svelte";
  import NotFound from "../NotFound.svelte";
  import SecretList from "./SecretList.svelte";
  import ServerList from "./ServerList.svelte";
  import VirtualList from "../virtual/VirtualList.svelte";
  import ToolFinder from "./ToolFinder.svelte";

  let { params }: { params?: { tab?: string | null } } = $props();

  const PAGES = {
    servers: { text: "Servers", href: "/registry", page: ServerList, role: "user", exact: true },
    catalog: { text: "Catalogue", href: "/registry/catalog", page: CatalogPage, role: "user", exact: false },
    virtual: { text: "Virtual servers", href: "/registry/virtual", page: VirtualList, role: "user", exact: true },
    tools: { text: "Find tools", href: "/registry/tools", page: ToolFinder, role: "user", exact: false },
    secrets: { text: "Secrets", href: "/registry/secrets", page: SecretList, role: "admin", exact: false },
  } as const;

  const tabs = $derived(Object.values(PAGES).filter((page) => session.may(page.role)));
  const page = $derived((PAGES as Record<string, (typeof PAGES)[keyof typeof PAGES] | undefined>)[params?.tab ?? "servers"]);
</script>

<svelte:head><title>{page?.text ?? "Registry"} · Registry · Troupe</title></svelte:head>
{#if page && session.may(page.role)}
  <div class="flex h-full min-h-0 flex-col">
    <header class="bg-surface px-4 pt-3 md:px-6">
      <h1>Registry</h1>
      <div class="mt-1"><Tabs {tabs} label="Registry" /></div>
    </header>
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
    <div class="border-line min-h-0 flex-1 overflow-y-auto border-t -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
      <div class="mx-auto max-w-[96rem] p-3 md:p-6"><page.page /></div>
    </div>
  </div>
{:else}
  <NotFound />
{/if}
