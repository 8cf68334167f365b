<script lang="ts">
  import { session } from "$lib/session.svelte";
  import PageFrame from "../../components/PageFrame.svelte";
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
  <PageFrame title="Registry" {tabs}><page.page /></PageFrame>
{:else}
  <NotFound />
{/if}
