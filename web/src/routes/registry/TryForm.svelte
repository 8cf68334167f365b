<script lang="ts" module>
  export type Offer = {
    kind: "tool" | "resource" | "prompt";
    key: string;
    title: string;
    description: string;
    schema: unknown;
    marks: string[];
    definition: unknown;
  };
</script>

<script lang="ts">
  import Play from "@lucide/svelte/icons/play";
  import Square from "@lucide/svelte/icons/square";
  import { tick, untrack } from "svelte";
  import { del, get, path, wasAborted } from "$lib/api";
  import { exactInteger } from "$lib/approvals/arguments";
  import { duration } from "$lib/format";
  import { isToolError } from "$lib/mcp";
  import type { OfferSource, RecordedCall } from "$lib/offers";
  import { fieldOf, initialValue, issuesOf, type Issue } from "$lib/schema/field";
  import { session } from "$lib/session.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { CallInFlight, CallToolResponse, Page } from "$lib/types";
  import Content from "../../components/Content.svelte";
  import JsonView from "../../components/JsonView.svelte";
  import Problem from "../../components/Problem.svelte";
  import SchemaField from "../../components/SchemaField.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";

  let { source, offer, repeated, callsHref }: { source: OfferSource; offer: Offer; repeated?: RecordedCall; callsHref?: string } = $props();

  const VERB = { tool: "Call tool", resource: "Read resource", prompt: "Get prompt" };
  const id = $props.id();
  const field = untrack(() => fieldOf(offer.schema));
  const recorded = untrack(() => repeated?.arguments ?? undefined);
  /** What call records and guards put in the place of sensitive data. */
  const isMasked = (value: unknown) => recorded !== undefined && /\[masked[ \]]/.test(JSON.stringify(value));
  const hasField = (name: string) => field.kind === "object" && field.properties.some((property) => property.name === name);
  /** Recorded arguments are shown as JSON if the fields would hide some of them. */
  const needsJson = recorded !== undefined && (isMasked(recorded) || !Object.keys(recorded).every(hasField) || issuesOf(field, recorded, true).length > 0);

  let value = $state.raw<unknown>(recorded ?? initialValue(field, true) ?? {});
  let asJson = $state(field.kind !== "object" || needsJson);
  let json = $state(recorded === undefined ? "" : JSON.stringify(recorded, null, 2));
  let jsonIssue = $state<string | null>(null);
  let issues = $state.raw<Issue[]>([]);
  let controller = $state.raw<AbortController | null>(null);
  let form: HTMLFormElement;
  let answer = $state.raw<CallToolResponse | null>(null);
  let error = $state.raw<Error | null>(null);
  /** The caller's long calls of this tool that continue after the form has stopped waiting. */
  let continuing = $state.raw<CallInFlight[]>([]);

  function switchForm() {
    if (!asJson) json = JSON.stringify(value, null, 2);
    else if (!takeJson()) return;
    asJson = !asJson;
  }

  function takeJson(): boolean {
    try {
      value = JSON.parse(json || "{}", exactInteger);
      jsonIssue = null;
      return true;
    } catch (reason) {
      jsonIssue = (reason as Error).message;
      return false;
    }
  }

  async function run(event: SubmitEvent) {
    event.preventDefault();
    if (asJson && !takeJson()) return;
    if (isMasked(value)) {
      if (!asJson) switchForm();
      jsonIssue = "The record has masked some values. Replace or remove each [masked] value.";
      return;
    }
    issues = asJson ? [] : issuesOf(field, value, true);
    if (issues.length > 0) {
      await tick();
      form.querySelector<HTMLElement>("[aria-invalid]")?.focus();
      return;
    }
    const running = new AbortController();
    controller = running;
    answer = null;
    error = null;
    continuing = [];
    try {
      const { signal } = running;
      if (offer.kind === "tool") answer = await source.call(offer.key, value, { signal }, offer.schema);
      else if (offer.kind === "resource") answer = await source.read(offer.key, { signal });
      else answer = await source.prompt(offer.key, value, { signal });
    } catch (reason) {
      error = wasAborted(reason) ? null : (reason as Error);
      if (offer.kind === "tool") void findContinuing();
    } finally {
      controller = null;
    }
  }

  async function findContinuing() {
    const own = await get<Page<CallInFlight>>("/me/calls").catch(() => null);
    const isOfTool = ({ server, name }: CallInFlight) => offer.key === name || offer.key === `${server}__${name}`;
    continuing = own?.items.filter((call) => isOfTool(call) && (call.state === "running" || call.state === "waiting_for_approval")) ?? [];
  }

  function cancelCall(call: CallInFlight) {
    del(path`/calls/${call.long_call ?? ""}`).then(
      () => (continuing = continuing.filter((other) => other !== call)),
      (error) => toasts.failed("Call not cancelled", error),
    );
  }
</script>

<div class="space-y-4">
  <section class="panel">
    <div class="panel-head">
      <h2 class="text-base">{offer.title}</h2>
      {#if offer.title !== offer.key}<code class="text-muted font-mono text-xs break-all">{offer.key}</code>{/if}
      {#each offer.marks as mark (mark)}<span class="chip">{mark}</span>{/each}
      {#if callsHref}<a class="link ml-auto text-xs" href="#{callsHref}">Call records</a>{/if}
    </div>
    <form bind:this={form} class="space-y-5 p-4" onsubmit={run} novalidate>
      {#if offer.description}<p class="text-muted text-sm leading-relaxed break-words whitespace-pre-line">{offer.description}</p>{/if}
      {#if repeated}<p class="bg-accent-soft rounded-lg p-3 text-sm">{recorded === undefined ? "The record does not show you the arguments of the call." : "These are the recorded arguments."} The new call goes directly to the server, with your own rights and account.</p>{/if}
      {#if offer.kind === "resource"}
        <!-- nothing to fill in -->
      {:else if asJson}
        <div>
          <label class="label" for="{id}-json">Arguments as JSON</label>
          <textarea id="{id}-json" class="field font-mono text-xs" rows="10" spellcheck="false" aria-invalid={jsonIssue ? true : undefined} bind:value={json}></textarea>
          {#if jsonIssue}<p class="text-bad mt-1 text-xs">{jsonIssue}</p>{/if}
        </div>
      {:else}
        <SchemaField {field} name="" required bind:value {issues} />
      {/if}
      <div class="flex flex-wrap items-center gap-2">
        <button type="submit" class="btn btn-primary" disabled={controller !== null}><Play class="size-4" aria-hidden="true" />{controller ? "Waiting …" : VERB[offer.kind]}</button>
        {#if controller}<button type="button" class="btn" onclick={() => controller?.abort()}><Square class="size-3.5 fill-current" aria-hidden="true" />Cancel</button>{/if}
        {#if offer.kind !== "resource" && field.kind === "object"}
          <button type="button" class="btn btn-quiet ml-auto" onclick={switchForm}>{asJson ? "Edit as form" : "Edit as JSON"}</button>
        {/if}
      </div>
    </form>
  </section>

  <div aria-live="polite">
    {#each continuing as call (call.long_call)}
      <p class="text-muted mb-4 text-sm">
        A call of {call.name} at {call.server} continues. To get its result, call the tool again with the same arguments.
        <button type="button" class="btn btn-small ml-1" onclick={() => cancelCall(call)}>Cancel this call</button>
      </p>
    {/each}
    {#if error}
      <Problem {error} what="The call failed" server={source.server} />
    {:else if answer}
      <section class="panel">
        <div class="panel-head">
          <h2>Result</h2>
          <StatusBadge status={isToolError(answer.result) ? "tool_error" : "answered"} />
          <span class="text-muted text-xs tabular-nums">{duration(answer.duration_ms)}</span>
          {#if answer.correlation_id && session.may("operator")}<a class="link ml-auto text-xs" href="#/console/traces/{answer.correlation_id}">View trace</a>{/if}
        </div>
        <div class="space-y-3 p-4">
          <Content result={answer.result} />
          <details><summary class="text-muted text-xs">Raw result</summary><div class="mt-2"><JsonView value={answer.result} label="raw result" /></div></details>
        </div>
      </section>
    {/if}
  </div>

  <details class="panel">
    <summary class="text-muted rounded-xl px-4 py-3 text-sm">Definition</summary>
    <div class="border-line border-t p-4"><JsonView value={offer.definition} label="definition" /></div>
  </details>
</div>
