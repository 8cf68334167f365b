<script lang="ts">
  // Which tool would be found for a question: the router's own search, with its scores.
  import Wrench from "@lucide/svelte/icons/wrench";
  import { get } from "$lib/api";
  import { Resource } from "$lib/resource.svelte";
  import type { Page, ToolMatch } from "$lib/types";
  import Empty from "../../components/Empty.svelte";
  import Problem from "../../components/Problem.svelte";
  import Search from "../../components/Search.svelte";

  const SEARCH_PAUSE_MS = 250;
  const FOUND_MAX = 20;
  const matches = new Resource<ToolMatch[]>();
  let question = $state("");

  $effect(() => {
    const asked = question.trim();
    if (asked === "") return matches.clear();
    const timer = setTimeout(() => find(asked), SEARCH_PAUSE_MS);
    return () => clearTimeout(timer);
  });

  function find(asked: string) {
    void matches.load(async (signal) => {
      const answer = await get<ToolMatch[] | Page<ToolMatch>>("/tools/search", { q: asked, limit: FOUND_MAX }, { signal });
      return Array.isArray(answer) ? answer : answer.items;
    });
  }
</script>

<div class="mx-auto max-w-4xl space-y-4">
  <Search bind:value={question} label="Describe the task" />
  {#if matches.error}
    <Problem error={matches.error} what="The search failed" again={() => find(question.trim())} />
  {:else if matches.data?.length === 0}
    <div class="panel"><Empty title="No matching tools" icon={Wrench} /></div>
  {:else if matches.data}
    <ol class="space-y-2" aria-busy={matches.loading}>
      {#each matches.data as match (`${match.server}/${match.tool}`)}
        <li class="panel p-4">
          <div class="flex flex-wrap items-baseline gap-x-3 gap-y-1">
            <a class="hover:text-accent text-sm font-semibold" href="#/registry/servers/{encodeURIComponent(match.server)}/tools?use={encodeURIComponent(match.tool)}">{match.title || match.tool}</a>
            <span class="text-muted text-xs">{match.server} · <code class="font-mono">{match.tool}</code></span>
            <span class="text-faint ml-auto text-xs tabular-nums">keyword score {match.lexical_score.toFixed(2)} · semantic score {match.dense_score?.toFixed(2) ?? "–"}</span>
          </div>
          <p class="text-muted mt-1 line-clamp-2 text-sm">{match.description}</p>
        </li>
      {/each}
    </ol>
  {:else}
    <div class="panel"><Empty title="Find tools by what they do" icon={Wrench}>The chat selects tools with the same search: by keywords and, if the embedding model is installed, by meaning.</Empty></div>
  {/if}
</div>
