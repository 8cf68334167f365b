<script lang="ts">
  import { session } from "$lib/session.svelte";
  import Tabs from "../../components/Tabs.svelte";
  import NotFound from "../NotFound.svelte";
  import LanguageModel from "./LanguageModel.svelte";
  import SetupFiles from "./SetupFiles.svelte";

  let { params }: { params?: { tab?: string | null } } = $props();

  const tabs = [
    { text: "Language models", href: "/settings", page: LanguageModel, exact: true, isShown: session.may("admin") },
    { text: "Setup files", href: "/settings/setup", page: SetupFiles, isShown: session.plans },
  ].filter(({ isShown }) => isShown);
  const tab = $derived(params?.tab ? tabs.find(({ href }) => href === `/settings/${params.tab}`) : tabs[0]);
</script>

<svelte:head><title>Settings · Troupe</title></svelte:head>
{#if tab}
  <div class="flex h-full min-h-0 flex-col">
    <header class="bg-surface px-4 pt-3 md:px-6"><h1>Settings</h1><div class="mt-1"><Tabs {tabs} label="Settings" /></div></header>
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
    <div class="border-line min-h-0 flex-1 overflow-y-auto border-t -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
      <div class="mx-auto max-w-3xl space-y-4 p-3 md:p-6"><tab.page /></div>
    </div>
  </div>
{:else}
  <NotFound />
{/if}
