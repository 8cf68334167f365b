<script lang="ts">
  // The panel beside the map. It takes the focus, and gives it back to the mark.
  import X from "@lucide/svelte/icons/x";
  import type { Snippet } from "svelte";
  import { withParams } from "$lib/query";
  import StatusBadge from "../../../components/StatusBadge.svelte";

  let { title, status, actions, children }: { title: string; status: string; actions: Snippet; children: Snippet } = $props();

  const opener = document.activeElement;
  const returnFocus = () => opener instanceof HTMLElement && opener.focus();
</script>

<section class="panel animate-appear divide-line divide-y text-sm outline-none" aria-label="Details of {title}" tabindex="-1" {@attach (panel) => panel.focus()}>
  <div class="flex min-h-12 items-center gap-2 py-2 pr-2 pl-4">
    <h2 class="truncate text-base">{title}</h2>
    <StatusBadge {status} />
    <a class="btn btn-quiet btn-small btn-icon ml-auto shrink-0" href="#{withParams({ mark: '' })}" aria-label="Close the details" onclick={returnFocus}><X class="size-4" aria-hidden="true" /></a>
  </div>
  {@render children()}
  <div class="flex flex-wrap items-center gap-2 px-4 py-3">{@render actions()}</div>
</section>
