<script lang="ts">
  import { tabHref } from "$lib/console/addresses";
  import { session } from "$lib/session.svelte";
  import Empty from "../../components/Empty.svelte";
  import PageFrame from "../../components/PageFrame.svelte";
  import NotFound from "../NotFound.svelte";
  import ActorPage from "./actors/ActorPage.svelte";
  import Actors from "./actors/Actors.svelte";
  import CallPage from "./calls/CallPage.svelte";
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

  // Auditors have the calls alone.
  const isOperator = session.may("operator");
  const tabs = [...PAGES.values()].filter(({ page }) => isOperator || page === Calls);
  const tab = $derived(params?.tab ?? (isOperator ? "overview" : "calls"));
  const id = $derived(params?.id ?? "");
  const page = $derived(PAGES.get(tab));
  const Item = $derived(id ? { actors: ActorPage, calls: CallPage, traces: TracePage, nodes: NodePage }[tab] : undefined);
</script>

<svelte:head><title>{page?.text ?? "Console"} · Console · Troupe</title></svelte:head>
{#if !isOperator && !(session.readsRecords && tab === "calls")}
  <h1 class="sr-only">Console</h1>
  <Empty title="The console needs the operator role">Ask your administrator for the operator role.</Empty>
{:else if !page && !Item}
  <NotFound />
{:else}
  <PageFrame title="Console" {tabs} query={tabHref("").replace("#/console", "")} layout="max-w-[110rem] space-y-4">
    {#if Item}{#key id}<Item {id} />{/key}{:else if page}<page.page />{/if}
  </PageFrame>
{/if}
