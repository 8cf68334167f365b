<script lang="ts">
  import { session } from "$lib/session.svelte";
  import NotFound from "../NotFound.svelte";
  import LanguageModel from "./LanguageModel.svelte";
</script>

<svelte:head><title>Settings · Troupe</title></svelte:head>
{#if session.may("admin")}
  <div class="flex h-full min-h-0 flex-col">
    <header class="bg-surface px-4 py-3 md:px-6"><h1>Settings</h1></header>
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
    <div class="border-line min-h-0 flex-1 overflow-y-auto border-t -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
      <div class="mx-auto max-w-3xl space-y-4 p-3 md:p-6"><LanguageModel /></div>
    </div>
  </div>
{:else}
  <NotFound />
{/if}
