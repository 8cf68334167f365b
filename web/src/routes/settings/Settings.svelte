<script lang="ts">
  import { session } from "$lib/session.svelte";
  import PageFrame from "../../components/PageFrame.svelte";
  import NotFound from "../NotFound.svelte";
  import LanguageModel from "./LanguageModel.svelte";
  import NodeSettings from "./NodeSettings.svelte";
  import SetupFiles from "./SetupFiles.svelte";

  let { params }: { params?: { tab?: string | null } } = $props();

  const tabs = [
    { text: "Language models", href: "/settings", page: LanguageModel, exact: true, isShown: session.may("admin") },
    { text: "Setup files", href: "/settings/setup", page: SetupFiles, isShown: session.plans },
    { text: "Node settings", href: "/settings/nodes", page: NodeSettings, isShown: session.may("admin") },
  ].filter(({ isShown }) => isShown);
  const tab = $derived(params?.tab ? tabs.find(({ href }) => href === `/settings/${params.tab}`) : tabs[0]);
</script>

<svelte:head><title>Settings · Troupe</title></svelte:head>
{#if tab}
  <PageFrame title="Settings" {tabs} layout="max-w-3xl space-y-4"><tab.page /></PageFrame>
{:else}
  <NotFound />
{/if}
