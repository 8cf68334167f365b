<script lang="ts">
  import ArrowLeft from "@lucide/svelte/icons/arrow-left";
  import { get, path as apiPath, post, withQuery } from "$lib/api";
  import { actorHref, actorOf, serverHref } from "$lib/console/addresses";
  import { labelledState } from "$lib/console/actor-state";
  import { cluster } from "$lib/console/cluster.svelte";
  import { exitInWords } from "$lib/console/exit";
  import { PURPOSES } from "$lib/console/kinds";
  import { count, duration, micros, moment, plural, rate } from "$lib/format";
  import { differences } from "$lib/json/lines";
  import { polled } from "$lib/polled.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { ActorCommand, ActorCommandResponse, ActorDetail } from "$lib/types";
  import Confirm from "../../../components/Confirm.svelte";
  import Histogram from "../../../components/Histogram.svelte";
  import JsonView from "../../../components/JsonView.svelte";
  import Loaded from "../../../components/Loaded.svelte";
  import StatusBadge from "../../../components/StatusBadge.svelte";
  import Table from "../../../components/Table.svelte";
  import Values from "../../../components/Values.svelte";
  import CallList from "../calls/CallList.svelte";
  import ActorState from "./ActorState.svelte";
  import Branches from "./Branches.svelte";

  let { id }: { id: string } = $props();
  const { actor, node } = $derived(actorOf(id));

  const REFRESH_MS = 2000;
  const MESSAGES_SHOWN = 8;
  type Ending = { command: ActorCommand; text: string; does: string; toCalls: string };
  const ENDING: Ending[] = [
    { command: "restart", text: "Restart", does: "The actor finishes its current message and restarts with rebuilt state. Waiting messages stay in its mailbox.", toCalls: "Restarts only the actor. The connection and its calls continue; for a new process or connection, restart the server." },
    { command: "drain", text: "Drain", does: "The actor handles its queued messages and refuses new ones meanwhile. Then it restarts with rebuilt state.", toCalls: "Restarts only the actor, after its queued messages. The connection and its calls continue; to stop calls, disable the server." },
    { command: "kill", text: "Kill", does: "The actor stops immediately, even while it handles a message. Its supervisor decides whether to restart it.", toCalls: "Ends the actor as a crash would, and its supervisor restarts it. The connection and its calls continue." },
  ];

  let following = $state(true);
  let isSuspending = $state(false);
  let confirming = $state.raw<Ending | null>(null);
  // The state with which the current one is compared.
  let looked = $state.raw<unknown>(undefined);

  const detail = polled(
    () => (following ? REFRESH_MS : null),
    (signal) => get<ActorDetail>(apiPath`/actors/${actor}`, { node }, { signal }),
  );
  const report = $derived(detail.data?.report);
  const account = $derived(detail.data?.snapshot.state);
  const difference = $derived(looked === undefined ? null : differences(looked, account));
  const below = $derived(detail.data?.children ?? []);
  const name = $derived(report?.path.split("/").at(-1) ?? "");
  const crumbs = $derived((report?.path ?? "").split("/").map((text, index, parts) => ({ text, path: parts.slice(0, index + 1).join("/") })));
  /** A counter of trouble appears with its first case. */
  const tiles = $derived.by(() => {
    if (!report) return [];
    const counter = (name: string, value = 0) => (value > 0 ? [{ name, value: count(value), bad: true }] : []);
    const work = report.server ? { Calls: count(report.calls), "Per second": rate(report.per_second) } : { "Handled messages": count(report.handled), "Per second": rate(report.per_second) };
    const queue = report.mailbox_depth > 0 ? { "Queued messages": `${count(report.mailbox_depth)} / ${count(report.mailbox_messages_max)}`, "Longest wait": duration(report.oldest_waiting_ms) } : {};
    return [
      ...Object.entries({ ...work, ...queue }).map(([name, value]) => ({ name, value, bad: false })),
      ...counter("Failed calls", report.calls_failed),
      ...counter("Failed messages", report.failed),
      ...counter("Refused messages", report.overloaded),
      { name: "Restarts", value: count(report.restarts), bad: report.restarts > 0 },
    ];
  });

  function step() {
    looked = account ?? null;
    command("step").catch((error) => toasts.failed("The message was not let in", error));
  }

  async function command(command: ActorCommand, confirm?: string) {
    if (!report) return;
    const done = `${report.path}: ${command} sent`; // the page may be left before the response
    await post<ActorCommandResponse>(withQuery(apiPath`/actors/${String(report.id)}/${command}`, { node }), confirm === undefined ? {} : { confirm });
    toasts.ok(done);
    detail.read();
  }
</script>

<svelte:head><title>{name || "Actor"} · Console · Troupe</title></svelte:head>
{#snippet suspension()}
  <p>{detail.data?.when_suspended} {#if report?.server}<a class="link" href={serverHref(report.server)}>Open {report.server}</a>{/if}</p>
{/snippet}

{#snippet messages(recent: ActorDetail["recent"])}
  <section class="panel" aria-label="Latest messages">
    <div class="panel-head"><h2>Latest messages</h2></div>
    {#if recent.length === 0}
      <p class="text-muted p-4 text-sm">No messages yet</p>
    {:else}
      <Table label="Latest messages">
        <thead><tr><th scope="col">Message</th><th scope="col" class="num">Time</th><th scope="col" class="num">Waiting time</th><th scope="col" class="num">Handling time</th><th scope="col">Trace</th></tr></thead>
        <tbody>
          {#each recent.slice(0, MESSAGES_SHOWN) as message, index (index)}
            <tr>
              <td class="font-mono text-xs">{message.message}</td>
              <td class="num text-muted">{moment(message.at)}</td>
              <td class="num">{micros(message.waited_us)}</td>
              <td class="num">{micros(message.handled_us)}</td>
              <td>{#if message.correlation_id}<a class="link font-mono text-xs" href="#/console/traces/{message.correlation_id}">{message.correlation_id.slice(0, 8)}</a>{:else}<span class="text-faint">–</span>{/if}</td>
            </tr>
          {/each}
        </tbody>
      </Table>
    {/if}
  </section>
{/snippet}

<Loaded resource={detail}>{#snippet children({ report, snapshot, waiting_messages, handling_histogram, waiting_histogram, exits, recent })}
  <div class="space-y-4">
    <header class="flex flex-wrap items-center gap-x-3 gap-y-2">
      <a href="#/console/actors" class="btn btn-quiet btn-small btn-icon" aria-label="All actors"><ArrowLeft class="size-4" aria-hidden="true" /></a>
      <h2 class="font-mono text-base break-all">
        {#each crumbs as crumb, index (crumb.path)}{#if index > 0}<span class="text-faint">/</span>{/if}{#if index < crumbs.length - 1}<a class="text-muted hover:text-accent font-normal" href={actorHref(crumb.path, report.node)}>{crumb.text}</a>{:else}{crumb.text}{/if}{/each}
      </h2>
      <ActorState actor={report} />
      <span class="chip">{report.supervisor ? "supervisor" : report.kind}</span>
      {#if cluster.several}<span class="chip">on {cluster.nameOf(report.node)}</span>{/if}
      <div class="ml-auto flex flex-wrap gap-2">
        <button type="button" class="btn btn-small h-8" onclick={() => (following = !following)}>{following ? "Pause updates" : "Resume updates"}</button>
      </div>
    </header>

    <p class="text-muted text-sm">{PURPOSES[report.kind]}</p>
    {#if report.status === "suspended"}
      <section class="panel" aria-label="Waiting messages">
        <div class="panel-head">
          <h2>Waiting messages</h2><span class="text-muted text-xs">oldest first; their content is private</span>
          <button type="button" class="btn btn-small btn-primary ml-auto" disabled={report.mailbox_depth === 0} onclick={step}>Let one in</button>
        </div>
        <div class="border-line border-b px-4 py-3 text-sm">{@render suspension()}</div>
        <ol class="divide-line divide-y text-xs">
          {#each waiting_messages as { message, waited_ms, correlation_id }, index (index)}
            <li class="flex gap-3 px-4 py-2"><code class="font-mono">{message}</code> <span class="text-muted">for {duration(waited_ms)}</span>{#if correlation_id}<a class="link ml-auto" href="#/console/traces/{correlation_id}">Trace</a>{/if}</li>
          {:else}
            <li class="text-muted px-4 py-2">No message waits.</li>
          {/each}
        </ol>
      </section>
    {/if}
    {#if report.current}
      <p class="text-muted text-sm">Handling <code class="text-ink font-mono text-xs">{report.current.message}</code> for {duration(report.current.since_ms)}</p>
    {/if}
    {#if report.last_error}
      <div class="bg-bad-soft border-bad/40 rounded-xl border p-3 text-sm">
        <p><b class="font-semibold">Last error</b> while handling <code class="font-mono text-xs">{report.last_error.message}</code> <span class="text-muted">{moment(report.last_error.at)}</span></p>
        <p class="mt-0.5 break-words">{report.last_error.error}</p>
      </div>
    {/if}

    {#if report.server}
      <section class="panel overflow-hidden" aria-label="Latest calls">
        <CallList conditions={{ server: report.server }} limit={5} />
        {#if name !== report.server || !cluster.servers.get(name)?.node}<p class="text-muted border-line border-t px-4 py-2 text-xs">These are all calls of {report.server}, also those through its other actors.</p>{/if}
      </section>
    {:else}
      {@render messages(recent)}
    {/if}

    <dl class="grid grid-cols-[repeat(auto-fit,minmax(9rem,1fr))] gap-3">
      {#each tiles as tile (tile.name)}
        <div class="panel px-3 py-2.5"><dt class="eyebrow">{tile.name}</dt><dd class={["mt-0.5 text-lg font-semibold tabular-nums", tile.bad && "text-warn"]}>{tile.value}</dd></div>
      {/each}
    </dl>

    <div class="grid grid-cols-1 items-start gap-4 xl:grid-cols-2">
      <section class="panel" aria-label="State">
        <div class="panel-head">
          <h2>State</h2>
          <StatusBadge status={snapshot.answer} />
          {#if difference}
            <span class="text-muted text-xs">{plural(difference.changed.size + difference.removed.length, "change")} highlighted</span>
          {/if}
          <button type="button" class="btn btn-small ml-auto" onclick={() => (looked = account ?? null)}>{looked === undefined ? "Highlight changes" : "Reset highlights"}</button>
        </div>
        <div class="space-y-2 p-4">
          {#if snapshot.answer === "timeout"}<p class="text-warn text-xs">The actor did not respond in time. The last known state is shown.</p>{/if}
          {#if snapshot.answer === "post_mortem"}<p class="text-bad text-xs">The actor has stopped. The last known state is shown.</p>{/if}
          <Values values={labelledState(report.kind, account)} />
          <details open={looked !== undefined}>
            <summary class="text-muted text-xs">All fields as JSON</summary>
            <JsonView value={account} changed={difference?.changed} label="state" class="mt-2 max-h-[28rem]" />
          </details>
          {#if difference && difference.removed.length > 0}<p class="text-muted text-xs">Removed: <code class="font-mono">{difference.removed.join(", ")}</code></p>{/if}
        </div>
      </section>

      <div class="space-y-4">
        {#if report.status !== "stopped"}
          <section class="panel" aria-label="Controls">
            <div class="panel-head"><h2>Controls</h2></div>
            <div class="text-muted grid grid-cols-[auto_minmax(0,1fr)] items-center gap-x-4 gap-y-3 p-4 text-xs">
              {#if report.status === "suspended"}
                <button type="button" class="btn btn-small h-8" onclick={() => command("resume").catch((error) => toasts.failed("Could not resume the actor", error))}>Resume</button>
                <p>The actor handles its messages again.</p>
              {:else}
                <button type="button" class="btn btn-small h-8" onclick={() => (isSuspending = true)}>Suspend</button>
                <p>{detail.data?.when_suspended}</p>
              {/if}
              {#each ENDING as ending (ending.command)}
                <button type="button" class={["btn btn-small h-8", ending.command !== "restart" && "btn-danger"]} onclick={() => (confirming = ending)}>{ending.text}</button>
                <p>{report.server ? ending.toCalls : ending.does}</p>
              {/each}
            </div>
          </section>
        {/if}
        <!-- Calls pass no mailbox, so these times say nothing about a server's work. -->
        {#if !report.server && report.handled > 0}
          <section class="panel space-y-5 p-4" aria-label="Times">
            <Histogram title="Handling time" bars={handling_histogram} latency={report.handling} />
            <Histogram title="Waiting time" bars={waiting_histogram} latency={report.waiting} />
          </section>
        {/if}
        {#if below.length > 0}
          <section class="panel" aria-label="Children">
            <div class="panel-head"><h2>Supervises {plural(below.length, "actor")}</h2></div>
            <div class="p-3"><Branches node={report.node ?? undefined} parent={report.path} /></div>
          </section>
        {/if}
        <section class="panel" aria-label="Lifecycle">
          <div class="panel-head"><h2>Lifecycle</h2></div>
          <ol class="space-y-2 p-4 text-sm">
            {#each exits as exit, index (index)}
              <li class="flex gap-3">
                <span class="bg-bad mt-1.5 size-2 shrink-0 rounded-full" aria-hidden="true"></span>
                <p class="min-w-0 break-words">{exitInWords(exit.reason)} <span class="text-faint text-xs">{moment(exit.at)}</span></p>
              </li>
            {/each}
            <li class="flex gap-3"><span class="bg-ok mt-1.5 size-2 shrink-0 rounded-full" aria-hidden="true"></span><p>started <span class="text-faint text-xs">{moment(report.started_at)}</span></p></li>
          </ol>
        </section>
      </div>
    </div>

    {#if report.server}{@render messages(recent)}{/if}
  </div>

  {#if isSuspending}
    <Confirm title="Suspend {name}" action="Suspend" danger={false} onconfirm={() => command("suspend")} onclose={() => (isSuspending = false)}>{@render suspension()}</Confirm>
  {:else if confirming}
    {const ending = $derived(confirming)}
    <Confirm title="{ending.text} {name}" action={ending.text} typed={name} onconfirm={() => command(ending.command, report.path)} onclose={() => (confirming = null)}>
      <p><code class="font-mono text-xs">{report.path}</code></p>
      <p>{report.server ? ending.toCalls : ending.does}</p>
      {#if below.length > 0}
        <p class="text-warn font-medium">This also stops {plural(below.length, "child actor")}, with the actors below:</p>
        <p class="text-muted max-h-32 overflow-y-auto font-mono text-xs break-all">{below.slice(0, 20).join(", ")}{below.length > 20 ? ", …" : ""}</p>
      {/if}
      {#if report.mailbox_depth > 0}<p>{plural(report.mailbox_depth, "message")} {report.mailbox_depth === 1 ? "waits" : "wait"} in the actor's mailbox.</p>{/if}
      <p class="text-muted text-xs">This action is recorded in the audit log.</p>
    </Confirm>
  {/if}
{/snippet}</Loaded>
