<script lang="ts">
  // The limits that apply to a user, or to the signed-in caller, with what is used and left.
  import Gauge from "@lucide/svelte/icons/gauge";
  import { limits } from "$lib/access/api";
  import { amountText, conditionsText, limitText } from "$lib/access/limits";
  import { now } from "$lib/clock.svelte";
  import { ahead, moment } from "$lib/format";
  import { poll } from "$lib/poll";
  import { Resource } from "$lib/resource.svelte";
  import { scrollable } from "$lib/scrollable";
  import type { CallerLimit } from "$lib/types";
  import Empty from "../../components/Empty.svelte";
  import Loading from "../../components/Loading.svelte";
  import Problem from "../../components/Problem.svelte";

  let { user }: { user?: string } = $props();

  const REFRESH_MS = 10_000;
  const list = new Resource<CallerLimit[]>();
  const title = $derived(user === undefined ? "My limits" : `Limits of ${user}`);

  $effect(() => {
    read();
    return poll(REFRESH_MS, read, list);
  });

  function read() {
    void list.load((signal) => limits.usage(user, { signal }));
  }
</script>

{#if list.error && !list.data}
  <div class="p-4"><Problem error={list.error} what="The limits could not be loaded" again={read} /></div>
{:else if !list.data}
  <Loading label="Loading limits" />
{:else if list.data.length === 0}
  <Empty title="No limits apply" icon={Gauge}>A limit restricts the number, concurrency or cost of tool calls, or the tokens or cost of language models.</Empty>
{:else}
  <div class="scroll-x" {@attach scrollable(title)}>
    <table class="table">
      <caption class="sr-only">{title}</caption>
      <thead>
        <tr>
          <th scope="col">Limit</th>
          <th scope="col" class="num">Used</th>
          <th scope="col" class="num">Left</th>
          <th scope="col" class="num">Renews</th>
        </tr>
      </thead>
      <tbody>
        {#each list.data as limit (`${limit.name}/${limit.key}`)}
          <tr>
            <td class="min-w-32 break-words">
              <span class="font-medium">{limit.name}</span>
              <span class="text-muted block text-xs">{limitText(limit.definition)}{limit.shared ? ", shared with other users" : ""}</span>
              <span class="text-muted block text-xs">{conditionsText({ ...limit.definition, key: limit.key })}</span>
            </td>
            <td class="num">{amountText(limit.used)}</td>
            <td class={["num", limit.left === 0 && "text-bad font-medium"]}>{amountText(limit.left)}</td>
            <td class="num text-muted whitespace-nowrap" title={limit.renews_at && moment(limit.renews_at)}>{limit.renews_at ? ahead(limit.renews_at, now()) : "–"}</td>
          </tr>
        {/each}
      </tbody>
    </table>
  </div>
{/if}
