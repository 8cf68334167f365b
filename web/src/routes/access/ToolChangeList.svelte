<script lang="ts">
  // Tools whose definition has changed since it was accepted, with both definitions.
  import ChevronRight from "@lucide/svelte/icons/chevron-right";
  import FileDiff from "@lucide/svelte/icons/file-diff";
  import { router } from "svelte-spa-router";
  import { moment } from "$lib/format";
  import { toolChanges } from "$lib/guards/api";
  import { isHeld } from "$lib/guards/changes";
  import { polled } from "$lib/polled.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { Guard, ToolChange } from "$lib/types";
  import Empty from "../../components/Empty.svelte";
  import Pending from "../../components/Pending.svelte";
  import Problem from "../../components/Problem.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import ToolDifferences from "./ToolDifferences.svelte";

  let { guards }: { guards: Guard[] } = $props();

  const list = polled(() => null, (signal) => toolChanges.list({ signal }));
  let accepting = $state<string | null>(null);
  let failed = $state.raw<{ digest: string; error: Error } | null>(null);
  /** The server that the address names. */
  const linked = $derived(new URLSearchParams(router.querystring).get("server"));
  const holds = $derived(guards.some(({ definition }) => definition.hold_changed_tools));

  async function accept(change: ToolChange) {
    accepting = change.digest;
    failed = null;
    try {
      await toolChanges.accept(change);
      toasts.ok(`New definition of ${change.tool} accepted`);
    } catch (error) {
      failed = { digest: change.digest, error: error as Error };
    } finally {
      accepting = null;
      list.read();
    }
  }
</script>

<section class="panel" aria-label="Changed tools">
  <div class="panel-head">
    <h2>Changed tools</h2>
    <p class="text-muted text-xs">Compare the old and the new definition before you accept a change. A malicious description can make a language model leak data.</p>
  </div>
  {#if !list.data}
    <Pending error={list.error} what="changed tools" again={list.read} />
  {:else if list.data.length === 0}
    <Empty title="No changed tools" icon={FileDiff}>
      {holds ? "If a server changes the definition of a tool, the tool is hidden and appears here until you accept the change." : "To see tools whose definition has changed, add a guard that blocks changed tools."}
    </Empty>
  {:else}
    <ul class="divide-line divide-y">
      {#each list.data as change (`${change.server}/${change.tool}`)}
        <li>
          <details class="group" open={list.data.length === 1 || change.server === linked}>
            <summary class="flex list-none flex-wrap items-center gap-x-3 gap-y-1 px-4 py-3 text-sm -outline-offset-2">
              <ChevronRight class="text-muted size-4 shrink-0 transition-transform group-open:rotate-90" aria-hidden="true" />
              <span class="min-w-0 flex-1 basis-40 break-words"><code class="font-mono text-xs font-semibold">{change.tool}</code> <span class="text-muted">on {change.server}</span></span>
              <span class="text-muted text-xs">changed {moment(change.seen_at)}</span>
              {#if isHeld(change.server, guards)}<StatusBadge status="blocked" />{/if}
            </summary>
            <div class="space-y-4 px-4 pb-4">
              <ToolDifferences {change} />
              {#if failed?.digest === change.digest}<Problem error={failed.error} what="The new definition was not accepted" />{/if}
              <button type="button" class="btn btn-primary" aria-label="Accept the new definition of {change.tool}" disabled={accepting !== null} onclick={() => accept(change)}>
                {accepting === change.digest ? "Accepting …" : "Accept the new definition"}
              </button>
            </div>
          </details>
        </li>
      {/each}
    </ul>
  {/if}
</section>
