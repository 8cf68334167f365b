<script lang="ts" module>
  import { virtualServers } from "$lib/virtual/api";
  import { Resource } from "$lib/resource.svelte";
  import type { VirtualSummary } from "$lib/types";

  const known = new Resource<VirtualSummary[]>();
</script>

<script lang="ts">
  // The tools that a conversation uses: all (null), or those of a virtual server. Hidden until the choice has loaded (undefined).
  let { chosen, onchoose }: { chosen: string | null | undefined; onchoose: (virtualServer: string | null) => void } = $props();

  const id = $props.id();
  void known.load(async (signal) => (await virtualServers.list(undefined, { signal })).items);
  const names = $derived((known.data ?? []).map(({ name, title }) => ({ name, text: title || name })));
  const unlisted = $derived(chosen && !names.some(({ name }) => name === chosen) ? chosen : null);
</script>

{#if chosen !== undefined && (names.length > 0 || chosen !== null)}
  <span class="text-muted flex min-w-0 items-center gap-1.5 text-xs">
    <label for={id}>Tools</label>
    <select {id} class="border-line bg-surface text-ink h-7 max-w-44 min-w-0 rounded-md border pr-6 pl-2 text-xs" value={chosen ?? ""} onchange={(event) => onchoose(event.currentTarget.value || null)}>
      <option value="">All tools</option>
      {#each names as { name, text } (name)}<option value={name}>{text}</option>{/each}
      {#if unlisted}<option value={unlisted}>{unlisted}{known.data ? " (removed)" : ""}</option>{/if}
    </select>
  </span>
{/if}
