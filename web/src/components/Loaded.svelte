<script lang="ts" generics="T">
  // The data of a resource. Data that could not be renewed shows its age.
  import type { Snippet } from "svelte";
  import { moment } from "$lib/format";
  import { plainMessage } from "$lib/messages";
  import type { Resource } from "$lib/resource.svelte";
  import Pending from "./Pending.svelte";
  import WithCode from "./WithCode.svelte";

  let { resource, children }: { resource: Resource<T>; children: Snippet<[T]> } = $props();
</script>

{#if resource.data !== undefined}
  {#if resource.error}<p class="text-warn px-4 py-2 text-xs">Last updated {moment(resource.loadedAt)}: <WithCode text={plainMessage(resource.error.message)} /></p>{/if}
  {@render children(resource.data)}
{:else}
  <Pending error={resource.error} />
{/if}
