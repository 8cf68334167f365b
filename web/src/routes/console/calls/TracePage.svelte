<script lang="ts">
  // One request through all the actors it reached, as a waterfall. `isOfCall` shows it on the page of a call.
  import ChevronRight from "@lucide/svelte/icons/chevron-right";
  import { statusOf } from "$lib/access/calls";
  import { get, path, ProblemError } from "$lib/api";
  import { cluster } from "$lib/console/cluster.svelte";
  import { actorHref, callHref } from "$lib/console/addresses";
  import { nameText } from "$lib/console/names";
  import { micros, moment, plural } from "$lib/format";
  import { param } from "$lib/query";
  import { redirect } from "$lib/redirect";
  import { owned } from "$lib/resource.svelte";
  import { scrollable } from "$lib/scrollable";
  import { layOut, type Row, ticks, visible } from "$lib/trace/layout";
  import { toneOf, TONES } from "$lib/tone";
  import type { CallRecordPage, Trace } from "$lib/types";
  import Copy from "../../../components/Copy.svelte";
  import Loading from "../../../components/Loading.svelte";
  import Problem from "../../../components/Problem.svelte";
  import StatusBadge from "../../../components/StatusBadge.svelte";
  import Unanswered from "../Unanswered.svelte";
  import CallCause from "./CallCause.svelte";

  let { id, isOfCall = false }: { id: string; isOfCall?: boolean } = $props();

  const REFRESH_MS = 1000;
  const trace = owned<Trace>();
  let folded = $state.raw<ReadonlySet<string>>(new Set());
  let chosen = $state<string | null>(null);

  const layout = $derived(trace.data ? layOut(trace.data) : null);
  const rows = $derived(layout ? visible(layout.rows, folded) : []);
  const marks = $derived(layout ? ticks(layout.totalUs) : []);
  const running = $derived(layout?.rows.some((row) => row.span.outcome.kind === "running") ?? false);
  const selected = $derived(layout?.rows.find((row) => row.span.span === chosen) ?? null);

  const records = owned<CallRecordPage>();
  const calls = $derived(records.data?.items.toReversed() ?? []);
  const since = $derived(trace.data?.started_at ?? param("at"));
  /** What the caller saw: an attempt may fail although its call is answered. */
  const outcome = $derived.by(() => {
    if (running) return "running";
    const hasFailed = layout?.rows.some((row) => row.failed && (calls.length === 0 || !["forward", "upstream"].includes(row.span.kind)));
    return calls.find((call) => call.outcome !== "answered")?.outcome ?? (hasFailed ? "failed" : calls.length > 0 ? "answered" : "done");
  });
  const isRead = $derived(trace.data !== undefined || trace.error !== null);
  const isMissing = $derived(trace.error instanceof ProblemError && trace.error.status === 404);

  $effect(() => {
    running;
    if (!isOfCall && isRead) void records.load(findCalls);
  });
  $effect(read);
  $effect(() => {
    if (!running) return;
    const timer = setTimeout(read, REFRESH_MS);
    trace.data;
    return () => clearTimeout(timer);
  });

  /** A trace that has ended with exactly one call is shown on the page of that call. */
  async function findCalls(signal: AbortSignal) {
    const page = await get<CallRecordPage>("/call-history/calls", { correlation_id: id, since }, { signal });
    const [only, second] = page.items;
    if (only && !second && !running && !page.unanswered && location.hash.includes(id)) void redirect(callHref(only.id).slice(1));
    return page;
  }
  function read() {
    void trace.load((signal) => get<Trace>(path`/traces/${id}`, undefined, { signal }));
  }
  function fold(span: string) {
    const next = new Set(folded);
    if (!next.delete(span)) next.add(span);
    folded = next;
  }
  function error(row: Row): string | null {
    return "error" in row.span.outcome ? row.span.outcome.error : null;
  }
  const left = (us: number, total: number) => `${(us / total) * 100}%`;
</script>

{#snippet recorded()}
  {#if calls.length > 0}
    <ul class="panel divide-line divide-y text-sm" aria-label="Calls">
      {#each calls as call (call.id)}
        <li class="px-4 py-2"><p class="flex flex-wrap items-center gap-x-3 wrap-anywhere"><a class="link" href={callHref(call.id)}>{nameText(call.server, "server")} · {call.name ?? call.method} · {call.principal}</a> <StatusBadge status={statusOf(call)} bare /> {micros(call.duration_us)}</p><CallCause {call} /></li>
      {/each}
    </ul>
  {/if}
{/snippet}
{#if trace.error && !trace.data}
  {@render recorded()}
  {#if isMissing}<p class="panel text-muted p-4 text-sm">No node has this trace. Nodes keep the traces of recent, failed and slow requests until they restart.</p>
  {:else}<Problem error={trace.error} what="The trace could not be loaded" again={read} />{/if}
{:else if !trace.data || !layout || !(isOfCall || records.data || records.error)}
  <Loading label="Loading the trace" />
{:else}
  <div class="space-y-4">
    <header class="flex flex-wrap items-center gap-x-3 gap-y-1">
      <h2 class="text-base wrap-anywhere">{isOfCall ? "Trace" : (layout.rows[0]?.span.message ?? "Trace")}</h2>
      {#if !isOfCall}<StatusBadge status={outcome} />{/if}
      <span class="text-muted text-sm tabular-nums">{micros(trace.data.duration_us)} · {plural(layout.rows.length, "step")}</span>
      <span class="text-muted flex flex-wrap sm:ml-auto items-center gap-1 text-xs">{isOfCall ? "" : `${moment(trace.data.started_at)} · `}<code class="font-mono">{id}</code><Copy text={id} label="Copy correlation ID" /></span>
    </header>
    {@render recorded()}
    <Unanswered nodes={trace.data.unanswered} what="steps" />
    {#if trace.data.spans_dropped > 0}<p class="text-warn text-sm">{plural(trace.data.spans_dropped, "step")} not recorded: the trace reached its size limit.</p>{/if}

    <section class="panel" aria-label="Waterfall">
      <div class="scroll-x" {@attach scrollable("Waterfall")}>
        <div class="sm:min-w-[44rem]">
          <div class="border-line text-faint grid sm:grid-cols-[minmax(16rem,34%)_1fr] border-b text-xs">
            <div class="flex items-center justify-between px-4 py-2 font-semibold"><span>Actor · message</span><span>waiting + handling time</span></div>
            <div class="relative mr-4 h-8 max-sm:ml-4 tabular-nums" aria-hidden="true">
              {#each marks as mark (mark)}<span class="border-line absolute inset-y-0 overflow-hidden border-l pt-2 pl-1 whitespace-nowrap" style:right="0" style:left={left(mark, layout.totalUs)}>{micros(mark)}</span>{/each}
            </div>
          </div>
          <ol>
            {#each rows as row (row.span.span)}
              {const tone = $derived(row.failed ? "bad" : toneOf(row.span.outcome.kind === "done" ? "busy" : row.span.outcome.kind))}
              <li class={["grid sm:grid-cols-[minmax(16rem,34%)_1fr] text-xs", chosen === row.span.span ? "bg-accent-soft" : "hover:bg-raised"]}>
                <div class="flex min-w-0 items-center gap-1 py-1 pr-3" style:padding-left="{8 + row.depth * 14}px">
                  {#if row.descendants > 0}
                    <button type="button" class="btn btn-quiet h-5 w-5 shrink-0 px-0" aria-expanded={!folded.has(row.span.span)} aria-label="Child steps of {row.span.message}" onclick={() => fold(row.span.span)}>
                      <ChevronRight class={["size-3.5 transition-transform", !folded.has(row.span.span) && "rotate-90"]} aria-hidden="true" />
                    </button>
                  {:else}<span class="w-5 shrink-0"></span>{/if}
                  <button type="button" class="min-w-0 flex-1 truncate rounded text-left" aria-pressed={chosen === row.span.span} onclick={() => (chosen = chosen === row.span.span ? null : row.span.span)}>
                    <span class="font-semibold">{row.span.kind === "entity" ? "request of a node" : row.span.kind}</span> {#if cluster.several}<span class="text-muted">on {cluster.nameOf(row.span.node)}</span>{/if} <span class={chosen === row.span.span ? "text-ink" : "text-muted"}>{row.span.message}</span>
                    {#if error(row)}<span class="text-bad block truncate">{error(row)}</span>{/if}
                  </button>
                  <span class={["shrink-0 tabular-nums", chosen === row.span.span ? "text-ink" : "text-muted"]}>{row.waitedUs > 0 ? `${micros(row.waitedUs)} + ` : ""}{micros(row.handledUs)}</span>
                </div>
                <div class="relative mr-4 py-1 max-sm:ml-4 max-sm:h-5" aria-hidden="true">
                  {#each marks as mark (mark)}<span class="border-line/70 absolute inset-y-0 border-l" style:left={left(mark, layout.totalUs)}></span>{/each}
                  <span
                    class="absolute top-1/2 h-1 -translate-y-1/2 rounded-l"
                    style:left={left(row.startUs, layout.totalUs)}
                    style:width={left(row.waitedUs, layout.totalUs)}
                    style:background="var(--color-line-strong)"
                  ></span>
                  <span
                    class={["absolute top-1/2 h-3.5 -translate-y-1/2 rounded-[3px]", row.span.outcome.kind === "running" && "animate-breathe"]}
                    style:left={left(row.startUs + row.waitedUs, layout.totalUs)}
                    style:width="max(2px, {left(row.handledUs, layout.totalUs)})"
                    style:background={TONES[tone].fill}
                  ></span>
                </div>
              </li>
            {/each}
          </ol>
        </div>
      </div>
      <p class="border-line text-faint flex flex-wrap gap-4 border-t px-4 py-2 text-xs" aria-hidden="true">
        <span class="flex items-center gap-1.5"><span class="bg-line-strong h-1 w-4 rounded"></span>waiting in the mailbox</span>
        <span class="flex items-center gap-1.5"><span class="bg-accent h-3 w-4 rounded-[3px]"></span>being handled</span>
        <span class="flex items-center gap-1.5"><span class="bg-bad h-3 w-4 rounded-[3px]"></span>failed</span>
      </p>
    </section>

    {#if selected}
      <section class="panel" aria-label="Step">
        <div class="panel-head"><h2>{selected.span.message}</h2><StatusBadge status={selected.span.outcome.kind} /></div>
        <dl class="grid gap-x-6 gap-y-2 p-4 text-sm sm:grid-cols-[auto_1fr]">
          <dt class="text-muted">Actor</dt>
          <dd><a class="link font-mono text-xs" href={actorHref(selected.span.actor, selected.span.node)}>{selected.span.actor}</a></dd>
          {#if cluster.several}<dt class="text-muted">Node</dt><dd>{cluster.nameOf(selected.span.node)}</dd>{/if}
          <dt class="text-muted">Queued</dt>
          <dd class="tabular-nums">{micros(selected.startUs)} after the start</dd>
          <dt class="text-muted">Waiting time</dt>
          <dd class="tabular-nums">{micros(selected.waitedUs)}</dd>
          <dt class="text-muted">Handling time</dt>
          <dd class="tabular-nums">{micros(selected.handledUs)}</dd>
          {#if error(selected)}<dt class="text-muted">Error</dt><dd class="text-bad break-words">{error(selected)}</dd>{/if}
        </dl>
      </section>
    {/if}
  </div>
{/if}
