<script lang="ts">
  // One call: what decided it, all that is recorded of it, and its trace.
  import { callsAddress, statusOf } from "$lib/access/calls";
  import { get, path, withQuery } from "$lib/api";
  import { exactInteger } from "$lib/approvals/arguments";
  import { clientHref } from "$lib/console/addresses";
  import { nameText } from "$lib/console/names";
  import { serverLinks } from "$lib/console/server-links.svelte";
  import { micros, moment } from "$lib/format";
  import { errorHref } from "$lib/manual/addresses";
  import { callAgain } from "$lib/offers";
  import { polled } from "$lib/polled.svelte";
  import { session } from "$lib/session.svelte";
  import type { CallExplanation } from "$lib/types";
  import type { Decider } from "$lib/types";
  import JsonView from "../../../components/JsonView.svelte";
  import Loaded from "../../../components/Loaded.svelte";
  import StatusBadge from "../../../components/StatusBadge.svelte";
  import TracePage from "./TracePage.svelte";

  let { id }: { id: string } = $props();

  const hrefOf = serverLinks();
  const explained = polled(() => null, (signal) => get<CallExplanation>(path`/call-records/${id}`, undefined, { signal, reviver: exactInteger }));

  function linkTo({ kind, name, rule }: Decider): [text: string, href: string] {
    if (rule || kind === "default") return [rule ? "View the access rule" : "View the access rules", withQuery("#/access/rules", { show: rule })];
    if (kind === "limit" || kind === "guard") return [`View the ${kind}`, withQuery(`#/access/${kind}s`, { show: name })];
    return [`View the ${kind}`, clientHref(kind === "key" ? `key:${name}` : name)];
  }
</script>

{#snippet fact(label: string, text: string | null | undefined, href?: string)}
  {#if text}<div><dt class="text-muted text-xs">{label}</dt><dd class="wrap-anywhere">{#if href}<a class="link" {href}>{text}</a>{:else}{text}{/if}</dd></div>{/if}
{/snippet}
<Loaded resource={explained}>
  {#snippet children({ record: call, sentence, decider, node_name })}
    {const { server, name: tool } = $derived(call)}
    {const [serverText, page] = $derived([nameText(server, "server"), hrefOf(server)])}
    <header class="flex flex-wrap items-center gap-x-3 gap-y-2">
      <h2 class="text-base wrap-anywhere">{serverText} · {tool ?? call.method} · {call.principal}</h2>
      <StatusBadge status={statusOf(call)} />
      <div class="flex flex-wrap gap-2 sm:ml-auto">
        <a class="btn" href="#{callsAddress({ server, tool, period: '7d' })}">Similar calls</a>
        {#if page && session.may("operator")}<a class="btn" href="{page}/log">Server log</a>{/if}
        {#if page && tool && call.method === "tools/call"}
          <a class="btn btn-primary" href={withQuery(`${page}/tools`, { use: tool })} onclick={() => callAgain.keep({ server, tool, arguments: call.arguments })}>Call again</a>
        {/if}
      </div>
    </header>
    <section class="panel" aria-label="Call">
      <p class="border-line border-b p-4 text-base wrap-anywhere">
        {sentence}
        {#if decider && decider.kind !== "node"}{const [text, href] = $derived(linkTo(decider))}<a class="link" {href}>{text}</a>{/if}
      </p>
      <dl class="grid grid-cols-2 gap-x-6 gap-y-3 p-4 text-sm md:grid-cols-4">
        {@render fact("Server", serverText, page)}
        {@render fact("Client", call.principal, clientHref(call.principal))}
        {@render fact("User", call.user, clientHref(call.user ?? ""))}
        {@render fact("Time", moment(call.at))}
        {@render fact("Duration", statusOf(call) === "outcome_unknown" ? "unknown" : micros(call.duration_us))}
        {@render fact("Received by", node_name)}
        {@render fact("Method", call.via ? `${call.method} through ${call.via}` : call.method)}
        {@render fact("HTTP status", call.http_status?.toString())}
        {@render fact("Error code", call.code, errorHref(call.code ?? ""))}
        {@render fact("Access rule", call.rule === decider?.rule ? undefined : call.rule, `#/access/rules?show=${call.rule}`)}
        {@render fact("Approved by", call.approved_by)}
        {@render fact("Guards", call.guards?.join("; "))}
        {@render fact("Argument hash", call.arguments_hash)}
      </dl>
      {#if call.arguments !== undefined}<div class="px-4 pb-4"><h3 class="label">Arguments</h3><JsonView value={call.arguments} label="arguments" /></div>{/if}
    </section>
    {#if call.correlation_id && session.may("operator")}<TracePage id={call.correlation_id} isOfCall />{/if}
  {/snippet}
</Loaded>
