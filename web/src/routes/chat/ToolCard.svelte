<script lang="ts">
  // One call of a tool: its arguments, its result, its duration.
  import ChevronRight from "@lucide/svelte/icons/chevron-right";
  import { untrack } from "svelte";
  import { errorHref } from "$lib/manual/addresses";
  import { codeOf, previewOf, withoutBase64 } from "$lib/chat/calls";
  import { duration } from "$lib/format";
  import { isObject } from "$lib/mcp";
  import { outcomeOf } from "$lib/outcome";
  import type { ToolCall, Turn } from "$lib/types";
  import Markdown from "../../components/Markdown.svelte";
  import ResultView from "../../components/ResultView.svelte";
  import ServerFailure from "../../components/ServerFailure.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import Values from "../../components/Values.svelte";
  import CallList from "./CallList.svelte";
  import Rows from "./Rows.svelte";

  let { call, turn, alone }: { call: ToolCall; turn: Turn; alone: boolean } = $props();

  let open = $state(untrack(() => alone));
  const values = $derived(isObject(call.arguments) ? Object.entries(call.arguments).map(([name, value]) => ({ name, value })) : []);
  const code = $derived(codeOf(call));
  const ofScript = $derived(code === null ? [] : turn.calls.filter(({ script }) => script != null && turn.calls[script] === call));

  /** A Markdown block that no backtick of the code can end. */
  function fenced(code: string): string {
    const longest = (code.match(/`+/g) ?? []).reduce((most, run) => Math.max(most, run.length), 2);
    const fence = "`".repeat(longest + 1);
    return `${fence}javascript\n${code}\n${fence}`;
  }
</script>

<details class="text-sm" bind:open>
  <summary class="flex list-none items-center gap-2 rounded-lg px-3 py-2">
    <ChevronRight class={["text-muted size-4 shrink-0 transition-transform", open && "rotate-90"]} aria-hidden="true" />
    <span class="min-w-0 flex-1 truncate"><code class="font-mono text-xs font-semibold">{call.tool}</code> <span class="text-muted">on {call.server}</span>{#if !open}<bdi class="text-faint ml-2 text-xs">{previewOf(call)}</bdi>{/if}</span>
    {#if call.duration_ms !== null}<span class="text-faint text-xs tabular-nums">{duration(call.duration_ms)}</span>{/if}
    <StatusBadge status={outcomeOf(call, turn.status)} />
  </summary>
  {#if open}
    <div class="space-y-3 px-3 pt-1 pb-3 sm:pl-9">
      {#if code !== null}
        <Markdown text={fenced(code)} />
      {:else if values.length > 0}
        <div>
          <p class="eyebrow mb-1">Arguments</p>
          <Values {values} />
        </div>
      {/if}
      {#if ofScript.length > 0}
        <div>
          <p class="eyebrow mb-1">Calls of the script, except reads</p>
          <div class="panel"><CallList calls={ofScript} {turn} /></div>
        </div>
      {/if}
      {#if call.result != null}
        <div>
          <p class="eyebrow mb-1">Result</p>
          <ResultView result={withoutBase64(call)} />
        </div>
        {#if call.table}<Rows table={call.table} tool={call.tool} />{/if}
      {:else if call.problem}
        <div>
          {#if call.problem.failure}<ServerFailure failure={call.problem.failure} server={call.server} />{:else}<p class="break-words">{call.problem.detail}</p>{/if}
          <a class="link text-xs" href={errorHref(call.problem.code)} target="_blank" rel="noreferrer">{call.problem.code}</a>
        </div>
      {/if}
      <a class="link text-xs" href="#/registry/servers/{encodeURIComponent(call.server)}/tools">Tools of {call.server}</a>
    </div>
  {/if}
</details>
