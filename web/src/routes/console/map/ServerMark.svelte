<script lang="ts">
  // One server on the map: its health as colour and word, and its share of the traffic as a bar.
  import Box from "@lucide/svelte/icons/box";
  import Globe from "@lucide/svelte/icons/globe";
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";
  import type { Mark } from "$lib/console/map/model";
  import { duration, plural } from "$lib/format";
  import { withParams } from "$lib/query";
  import { TONES, toneOf } from "$lib/tone";
  import type { ListSettings } from "./MarkList.svelte";

  let { mark, list }: { mark: Mark; list: ListSettings } = $props();

  const trouble = $derived(mark.status === "online" ? "" : mark.status);
  const tone = $derived(TONES[toneOf(mark.status)]);
  const Icon = $derived(trouble ? TriangleAlert : mark.isProcess ? Box : Globe);
  const facts = $derived([plural(mark.calls, "call"), mark.medianMs !== null && duration(mark.medianMs), mark.replicas > 1 && `${mark.replicas} replicas`, mark.personal > 0 && `${mark.personal} personal`, mark.usage].filter(Boolean).join(" · "));
  const isSelected = $derived(list.selected === mark.server);
  const point = () => list.onpoint({ kind: "server", name: mark.server });
  const leave = () => list.onpoint(null);
</script>

<a
  class={["hover:border-accent relative block overflow-hidden border", list.isCompact ? "rounded-md px-1.5 py-1" : "min-w-24 rounded-lg px-2.5 pt-1.5 pb-2 shadow-sm", trouble ? [tone.soft, tone.text, "border-current"] : "bg-raised border-line-strong/60", isSelected && "ring-accent ring-2"]}
  href="#{withParams({ mark: `server:${mark.server}` })}"
  aria-current={isSelected ? "true" : undefined}
  title={list.isCompact ? facts : undefined}
  onpointerenter={point}
  onpointerleave={leave}
  onfocus={point}
  onblur={leave}
>
  <span class={["flex items-center", list.isCompact ? "gap-1 text-xs" : "gap-1.5 text-sm"]}>
    <Icon class={["shrink-0", list.isCompact ? "size-3" : "size-4", tone.text]} aria-hidden="true" />
    <b class="truncate font-semibold">{mark.server}</b>
    {#if trouble}<span class="text-xs">{trouble}</span>{/if}
  </span>
  <span class={list.isCompact ? "sr-only" : ["text-2xs block tabular-nums", !trouble && "text-muted"]}>{facts}</span>
  <span class="bg-accent absolute bottom-0 left-0 h-0.5" style:width="{(100 * mark.calls) / list.callsMax}%"></span>
</a>
