<script lang="ts">
  // Asks the person to approve calls that may change something.
  import ShieldQuestion from "@lucide/svelte/icons/shield-question-mark";
  import { now } from "$lib/clock.svelte";
  import { isObject } from "$lib/mcp";
  import type { ApprovalRequest } from "$lib/types";
  import Values from "../../components/Values.svelte";

  let { request, ondecide }: { request: ApprovalRequest; ondecide: (approved: boolean) => Promise<boolean> } = $props();

  let deciding = $state(false);
  const expired = $derived(now() > Date.parse(request.expires_at));
  const valuesOf = (given: unknown) => (isObject(given) ? Object.entries(given).map(([name, value]) => ({ name, value })) : []);

  async function decide(approved: boolean) {
    deciding = true;
    // The decision starts the next turn, which replaces the card.
    if (!(await ondecide(approved))) deciding = false;
  }
</script>

<section class="panel border-warn/50 space-y-3 p-4 text-sm" aria-label="Approval">
  <p class="flex items-center gap-2 font-semibold"><ShieldQuestion class="text-warn size-4 shrink-0" aria-hidden="true" />{request.calls.length === 1 ? "Call this tool?" : "Call these tools?"}</p>
  {#each request.calls as call, index (index)}
    <div class="space-y-1.5">
      <p class="break-words"><code class="font-mono text-xs font-semibold">{call.tool}</code> <span class="text-muted">on {call.server}{call.needs_approval ? "" : " (read-only)"}</span></p>
      <Values values={valuesOf(call.arguments)} />
      {#if call.replaces}
        <p class="text-warn break-words">This call replaces the whole text of {call.replaces.file}{call.replaces.certain ? "" : " if the file exists"}.</p>
      {/if}
    </div>
  {/each}
  <div class="flex flex-wrap items-center gap-2">
    <button type="button" class="btn btn-primary" disabled={deciding} onclick={() => decide(true)}>{expired ? "Renew request" : "Approve"}</button>
    <button type="button" class="btn" disabled={deciding} onclick={() => decide(false)}>Reject</button>
  </div>
</section>
