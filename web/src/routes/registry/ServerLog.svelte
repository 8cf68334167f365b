<script lang="ts">
  import ScrollText from "@lucide/svelte/icons/scroll-text";
  import { moment } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { registry } from "$lib/registry";
  import Empty from "../../components/Empty.svelte";
  import Pending from "../../components/Pending.svelte";
  import Search from "../../components/Search.svelte";

  let { name }: { name: string } = $props();

  const REFRESH_MS = 3000;
  const PAGE_LINES = 200;
  const log = polled(() => (following ? REFRESH_MS : null), (signal) => registry.log(name, { signal }));
  let search = $state("");
  let following = $state(true);
  let shown = $state(PAGE_LINES);

  const newest = $derived((log.data ?? []).toReversed().filter((line) => line.text.toLowerCase().includes(search.trim().toLowerCase())));
</script>

<section class="panel" aria-label="Log">
  <div class="panel-head">
    <h2>Log</h2>
    <span class="text-muted text-xs">newest first</span>
    <Search bind:value={search} label="Filter log lines" class="ml-auto w-56" />
    <button type="button" class="btn" onclick={() => (following = !following)}>{following ? "Pause updates" : "Resume updates"}</button>
  </div>
  {#if !log.data}
    <Pending error={log.error} again={log.read} />
  {:else if newest.length === 0}
    <Empty title={search ? "No matching lines" : "No output yet"} icon={ScrollText} />
  {:else}
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
    <div class="max-h-[65vh] overflow-auto p-3" tabindex="0" role="group" aria-label="Log lines">
      <table class="font-mono text-xs leading-relaxed">
        <caption class="sr-only">Log lines, newest first</caption>
        <tbody>
          {#each newest.slice(0, shown) as line, index (index)}
            <tr class="align-top">
              <td class="text-faint pr-4 whitespace-nowrap tabular-nums">{moment(line.at)}</td>
              <td class="text-muted pr-4 whitespace-nowrap">{line.level ?? line.source}</td>
              <td class="break-words whitespace-pre-wrap">{line.text}</td>
            </tr>
          {/each}
        </tbody>
      </table>
      {#if newest.length > shown}<button type="button" class="btn btn-small mt-3" onclick={() => (shown += PAGE_LINES)}>Show older lines</button>{/if}
    </div>
  {/if}
</section>
