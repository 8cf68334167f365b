<script lang="ts">
  import { tabHref } from "$lib/console/addresses";
  import { session } from "$lib/session.svelte";
  import Empty from "../../components/Empty.svelte";
  import Tabs from "../../components/Tabs.svelte";
  import NotFound from "../NotFound.svelte";
  import ActorPage from "./actors/ActorPage.svelte";
  import Actors from "./actors/Actors.svelte";
  import Calls from "./calls/Calls.svelte";
  import TracePage from "./calls/TracePage.svelte";
  import Events from "./Events.svelte";
  import NodePage from "./nodes/NodePage.svelte";
  import Nodes from "./nodes/Nodes.svelte";
  import Overview from "./Overview.svelte";

  let { params }: { params?: { tab?: string | null; id?: string | null } } = $props();

  const PAGES = new Map([
    ["overview", { text: "Overview", href: "/console", exact: true, page: Overview }],
    ["calls", { text: "Calls", href: "/console/calls", page: Calls }],
    ["nodes", { text: "Nodes", href: "/console/nodes", page: Nodes }],
    ["actors", { text: "Actors", href: "/console/actors", page: Actors }],
    ["events", { text: "Events", href: "/console/events", page: Events }],
  ]);

  const tab = $derived(params?.tab ?? "overview");
  const id = $derived(params?.id ?? "");
  const page = $derived(PAGES.get(tab));
  const Item = $derived(id ? { actors: ActorPage, traces: TracePage, nodes: NodePage }[tab] : undefined);
</script>

<svelte:head><title>{page?.text ?? "Console"} · Console · Troupe</title></svelte:head>
{#if !session.may("operator")}
  <h1 class="sr-only">Console</h1>
  <Empty title="The console needs the operator role">Ask your administrator for the operator role.</Empty>
{:else if !page && !Item}
  <NotFound />
{:else}
  <div class="flex h-full min-h-0 flex-col">
    <header class="bg-surface px-2 md:px-6">
      <h1 class="sr-only">Console</h1>
      <div class="mt-1"><Tabs tabs={[...PAGES.values()]} query={tabHref("").replace("#/console", "")} label="Console" /></div>
    </header>
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
    <div class="border-line min-h-0 flex-1 overflow-y-auto border-t -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
      <div class="mx-auto max-w-[110rem] space-y-4 p-3 md:p-6">
        {#if Item}{#key id}<Item {id} />{/key}{:else if page}<page.page />{/if}
      </div>
    </div>
  </div>
{/if}
