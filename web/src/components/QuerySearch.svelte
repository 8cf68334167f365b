<script lang="ts">
  // A search field whose text is the parameter `search` of the address.
  import { param, setParams } from "$lib/query";
  import Search from "./Search.svelte";

  let { label, class: className = "w-full sm:w-72" }: { label: string; class?: string } = $props();

  const PAUSE_MS = 180;
  const inAddress = $derived(param("search"));
  let search = $derived(inAddress);

  $effect(() => {
    if (search === inAddress) return;
    const timer = setTimeout(() => setParams({ search }), PAUSE_MS);
    return () => clearTimeout(timer);
  });
</script>

<Search bind:value={search} {label} class={className} />
