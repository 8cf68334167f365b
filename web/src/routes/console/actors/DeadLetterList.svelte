<script lang="ts">
  import MailX from "@lucide/svelte/icons/mail-x";
  import { get } from "$lib/api";
  import { cluster } from "$lib/console/cluster.svelte";
  import { actorHref } from "$lib/console/addresses";
  import { count, moment } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { param } from "$lib/query";
  import type { DeadLetter, DeadLetters } from "$lib/types";
  import Empty from "../../../components/Empty.svelte";
  import Loaded from "../../../components/Loaded.svelte";
  import StatusBadge from "../../../components/StatusBadge.svelte";
  import Table from "../../../components/Table.svelte";

  const REFRESH_MS = 3000;
  const letters = polled(REFRESH_MS, (signal) => get<DeadLetters>("/dead-letters", { node: param("node") }, { signal }));

  /** The latest of equal letters, with their number. */
  function grouped(items: DeadLetter[]) {
    const groups = new Map<string, DeadLetter & { times: number }>();
    for (const letter of items) {
      const key = [letter.node, letter.actor, letter.message, letter.reason].join("\n");
      const group = groups.get(key) ?? { ...letter, times: 0 };
      groups.set(key, { ...group, times: group.times + 1 });
    }
    return groups;
  }
</script>

<Loaded resource={letters}>
  {#snippet children({ items, total })}
    {#if items.length === 0}
      <div class="panel"><Empty title="No dead letters" icon={MailX}>Undelivered messages between actors appear here, with the reason and a link to the trace.</Empty></div>
    {:else}
      <p class="text-muted text-sm">Dead letters are messages between actors that could not be delivered.</p>
      <section class="panel" aria-label="Latest dead letters">
        <div class="panel-head"><h2>Latest dead letters</h2><span class="text-muted text-xs tabular-nums">{count(total)} since {cluster.several ? "the nodes" : "the node"} started</span></div>
        <Table label="Dead letters">
          <thead><tr><th scope="col">Message</th><th scope="col">Recipient</th><th scope="col">Reason</th><th scope="col" class="num">Count</th><th scope="col" class="num">Last</th><th scope="col">Last trace</th></tr></thead>
          <tbody>
            {#each grouped(items) as [key, letter] (key)}
              <tr>
                <td class="font-mono text-xs">{letter.message}</td>
                <td><a class="hover:text-accent font-mono text-xs" href={actorHref(letter.actor, letter.node)}>{letter.actor}</a> {#if cluster.several}<span class="text-muted text-xs">on {cluster.nameOf(letter.node)}</span>{/if}</td>
                <td><StatusBadge status={letter.reason} bare /></td>
                <td class="num">{count(letter.times)}</td>
                <td class="num text-muted whitespace-nowrap">{moment(letter.at)}</td>
                <td>{#if letter.correlation_id}<a class="link font-mono text-xs" href="#/console/traces/{letter.correlation_id}">{letter.correlation_id.slice(0, 8)}</a>{:else}<span class="text-faint">–</span>{/if}</td>
              </tr>
            {/each}
          </tbody>
        </Table>
      </section>
    {/if}
  {/snippet}
</Loaded>
