<script lang="ts">
  // The sections of the manual that a search finds.
  import { plural } from "$lib/format";
  import { searchManual } from "$lib/manual/api";
  import type { Hit } from "$lib/manual/search";
  import { Resource } from "$lib/resource.svelte";
  import Loaded from "../../components/Loaded.svelte";

  let { search }: { search: string } = $props();

  const SHOWN_MAX = 50;
  const found = new Resource<Hit[]>();
  $effect(() => void found.load(() => searchManual(search)));
</script>

<h1>Search results</h1>
<Loaded resource={found}>
  {#snippet children(hits)}
    <p role="status" class="hint">{plural(hits.length, "section")} found{hits.length > SHOWN_MAX ? `; these are the first ${SHOWN_MAX}` : ""}</p>
    <ul aria-label="Results">
      {#each hits.slice(0, SHOWN_MAX) as { title, href, snippet: [before, match, after] } (href)}
        <li class="mt-4 wrap-anywhere">
          <a class="link font-medium" {href}>{title}</a>
          <p class="text-muted text-sm">{before}<mark class="bg-accent-soft text-ink font-medium">{match}</mark>{after}</p>
        </li>
      {/each}
    </ul>
  {/snippet}
</Loaded>
