<script lang="ts">
  import MailX from "@lucide/svelte/icons/mail-x";
  import { link } from "svelte-spa-router";
  import { get } from "$lib/api";
  import { now } from "$lib/clock.svelte";
  import { cluster } from "$lib/console/cluster.svelte";
  import { actorHref } from "$lib/console/addresses";
  import { ago, count } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { param } from "$lib/query";
  import { scrollable } from "$lib/scrollable";
  import type { DeadLetters } from "$lib/types";
  import Empty from "../../../components/Empty.svelte";
  import Loading from "../../../components/Loading.svelte";
  import Problem from "../../../components/Problem.svelte";
  import StatusBadge from "../../../components/StatusBadge.svelte";

  const REFRESH_MS = 3000;
  const SHOWN_MAX = 300;
  const letters = polled(REFRESH_MS, (signal) => get<DeadLetters>("/dead-letters", { node: param("node") }, { signal }));

  const groups = $derived.by(() => {
    const byKind = new Map<string, { actor: string; node: string | undefined; message: string; reason: string; count: number; last: string }>();
    for (const { actor, node, message, reason, at } of letters.data?.items ?? []) {
      const key = `${node}\n${actor}\n${message}\n${reason}`;
      const known = byKind.get(key);
      if (known) known.count++;
      else byKind.set(key, { actor, node, message, reason, count: 1, last: at });
    }
    return [...byKind.values()].sort((a, b) => b.count - a.count);
  });
</script>

{#if letters.error && !letters.data}
  <Problem error={letters.error} again={letters.read} />
{:else if !letters.data}
  <Loading />
{:else if letters.data.items.length === 0}
  <div class="panel"><Empty title="No dead letters" icon={MailX}>Undelivered messages between actors appear here, with the reason and a link to the trace.</Empty></div>
{:else}
  <p class="text-muted mb-4 text-sm">Dead letters are messages between actors that could not be delivered.</p>
  <div class="grid grid-cols-1 items-start gap-4 xl:grid-cols-[minmax(0,1fr)_minmax(0,2fr)]">
    <section class="panel" aria-label="Dead letters by actor and reason">
      <div class="panel-head"><h2>Dead letters by actor and reason</h2><span class="text-muted text-xs tabular-nums">{count(letters.data.total)} since {cluster.several ? "the nodes" : "the node"} started</span></div>
      <ul class="divide-line divide-y">
        {#each groups as group (`${group.node} ${group.actor} ${group.message} ${group.reason}`)}
          <li class="flex items-start gap-3 px-4 py-2.5 text-sm">
            <span class="min-w-8 text-lg font-semibold tabular-nums">{count(group.count)}</span>
            <div class="min-w-0 flex-1">
              <p class="font-mono text-xs break-all">{group.message} → <a class="link" href={actorHref(group.actor, group.node)}>{group.actor}</a> {#if cluster.several}<span class="text-muted">on {cluster.nameOf(group.node)}</span>{/if}</p>
              <p><StatusBadge status={group.reason} bare /> <span class="text-faint text-xs">last {ago(group.last, now())}</span></p>
            </div>
          </li>
        {/each}
      </ul>
    </section>
    <section class="panel" aria-label="Latest dead letters">
      <div class="panel-head"><h2>Latest dead letters</h2></div>
      <div class="scroll-x" {@attach scrollable("Dead letters")}>
        <table class="table">
          <thead><tr><th scope="col" class="num">Time</th><th scope="col">Message</th><th scope="col">Recipient</th><th scope="col">Reason</th><th scope="col">Trace</th></tr></thead>
          <tbody>
            {#each letters.data.items.slice(0, SHOWN_MAX) as letter, index (index)}
              <tr>
                <td class="num text-muted whitespace-nowrap">{ago(letter.at, now())}</td>
                <td class="font-mono text-xs">{letter.message}</td>
                <td><a class="hover:text-accent font-mono text-xs" href={actorHref(letter.actor, letter.node)}>{letter.actor}</a> {#if cluster.several}<span class="text-muted text-xs">on {cluster.nameOf(letter.node)}</span>{/if}</td>
                <td><StatusBadge status={letter.reason} bare /></td>
                <td>{#if letter.correlation_id}<a class="link font-mono text-xs" href="/console/traces/{letter.correlation_id}" use:link>{letter.correlation_id.slice(0, 8)}</a>{:else}<span class="text-faint">–</span>{/if}</td>
              </tr>
            {/each}
          </tbody>
        </table>
      </div>
    </section>
  </div>
{/if}
