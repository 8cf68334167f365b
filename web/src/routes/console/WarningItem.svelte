<script lang="ts">
  // One warning: its title, its cause, and the control of the remedy that the node has chosen.
  import Info from "@lucide/svelte/icons/info";
  import TriangleAlert from "@lucide/svelte/icons/triangle-alert";
  import { del, path, withQuery } from "$lib/api";
  import { actorHref, callsHref, nodeHref, periodSince, serverHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { moment } from "$lib/format";
  import { toasts } from "$lib/toasts.svelte";
  import { TONES, toneOf } from "$lib/tone";
  import type { Attention } from "$lib/types";
  import RemedyControl from "../../components/RemedyControl.svelte";
  import WithCode from "../../components/WithCode.svelte";

  let { warning }: { warning: Attention } = $props();

  const { id, subject, node, tool, remedy, since, severity } = $derived(warning);
  const dismiss = (id: string) => del(path`/warnings/${id}`).then(cluster.read, (error) => toasts.failed("Nothing was changed", error));

  const detailsHref = $derived.by(() => {
    const period = periodSince(since);
    if (warning.scope === "client") return callsHref({ view: "errors", client: warning.clients?.length === 1 ? warning.clients[0] : "", period });
    if (warning.scope === "cluster" || warning.scope === "node") return subject ? actorHref(subject, node) : nodeHref(cluster.nameOf(node));
    return subject && withQuery(serverHref(subject), { tool, period });
  });
  const facts = $derived([since && `Since ${moment(since)}`, warning.waits_for && `Waits for ${warning.waits_for}`].filter(Boolean));
  const Icon = $derived(severity === "info" ? Info : TriangleAlert);
</script>

<li class="flex flex-wrap items-center gap-x-3 gap-y-2 px-4 py-2 text-sm">
  <div class="flex min-w-0 flex-1 basis-72 gap-3">
    <Icon class="mt-0.5 size-4 shrink-0 {TONES[toneOf(severity)].text}" aria-label={severity} />
    <div class="min-w-0 wrap-anywhere">
      <div class="flex flex-wrap items-baseline gap-x-3">
        <h3 class="font-semibold">{#if detailsHref}<a class="hover:text-accent decoration-line-strong underline underline-offset-2" href={detailsHref}>{warning.title}</a>{:else}{warning.title}{/if}</h3>
        {#if cluster.several && node}<span class="chip">{cluster.nameOf(node)}</span>{/if}
        <p class={["text-muted text-xs", remedy && "max-sm:hidden"]}>{facts.join(" · ")}</p>
      </div>
      <p><WithCode text={warning.reason} /></p>
    </div>
  </div>
  {#if remedy}<RemedyControl {remedy} about={warning} onchanged={cluster.read} buttonClass="ml-7" adviceClass="order-last -mt-2 min-w-0 basis-full pl-7" />{/if}
  {#if id}<button type="button" class="btn btn-quiet btn-small" onclick={() => dismiss(id)}>Dismiss</button>{/if}
</li>
