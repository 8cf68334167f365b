<script lang="ts">
  import { withQuery } from "$lib/api";
  import { periodBetween, serverHref } from "$lib/console/addresses";
  import { moment } from "$lib/format";
  import type { ClusterEvent } from "$lib/types";

  let { events }: { events: ClusterEvent[] } = $props();

  const AROUND_MS = 60_000;

  function callsAround({ at, kind, subject }: ClusterEvent): string {
    return withQuery("#/console/calls", { ...periodBetween(Date.parse(at) - AROUND_MS, Date.parse(at) + AROUND_MS), server: kind === "server" ? subject : "" });
  }
  function objectHref({ kind, subject, object }: ClusterEvent): string | undefined {
    const [noun = "", ...rest] = kind === "server" && subject ? ["server", subject] : (object ?? "").split("/");
    const name = rest.join("/");
    const list = { access: "rules", limit: "limits", guard: "guards" }[noun];
    return list ? withQuery(`#/access/${list}`, { show: name }) : { server: serverHref(name), virtual: `#/registry/virtual/${name}` }[noun];
  }
</script>

<ol class="divide-line divide-y text-sm">
  {#each events as event (event.id)}
    {const href = $derived(objectHref(event))}
    <li class="flex items-baseline gap-3 px-4 py-2">
      <a class="link shrink-0 text-xs tabular-nums" href={callsAround(event)} title="Calls at this time">{moment(event.at)}</a>
      <p class={["min-w-0 break-words", event.severity !== "info" && "font-medium"]}>{#if href}<a class="hover:text-accent decoration-line-strong underline underline-offset-2" {href}>{event.text}</a>{:else}{event.text}{/if}</p>
    </li>
  {:else}
    <li class="text-muted px-4 py-3">No events</li>
  {/each}
</ol>
