<script lang="ts">
  // The calls of a turn that wait for an approver, and the decisions.
  import ShieldQuestion from "@lucide/svelte/icons/shield-question-mark";
  import { approvals } from "$lib/approvals/approvals.svelte";
  import { canDecide, heldCalls, isOwn, progressText } from "$lib/approvals/requests";
  import { isFinal } from "$lib/chat/turns";
  import { session } from "$lib/session.svelte";
  import type { Turn } from "$lib/types";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import ApprovalRequest from "../approvals/ApprovalRequest.svelte";

  let { turn, onagain }: { turn: Turn; onagain: () => Promise<boolean> } = $props();

  let asking = $state(false);
  const held = $derived(heldCalls(turn, approvals.data ?? []));
  /** With the same question, the call can be made now, or requires a new approval. */
  const canAskAgain = $derived(isFinal(turn.status) && held.every(({ approval }) => approval === undefined || approval.state === "approved"));

  async function again() {
    asking = true;
    // The new answer replaces this one.
    if (!(await onagain())) asking = false;
  }
</script>

{#if approvals.data && held.length > 0}
  <section class="panel space-y-3 p-4 text-sm" aria-label="Calls that require approval">
    <ul class="space-y-2" aria-live="polite">
      {#each held as { call, approval }, index (index)}
        <li class="flex flex-wrap items-center gap-x-3 gap-y-1">
          <ShieldQuestion class="text-muted size-4 shrink-0" aria-hidden="true" />
          <span class="min-w-0 flex-1 basis-40 break-words"><code class="font-mono text-xs font-semibold">{call.tool}</code> <span class="text-muted">on {call.server}</span></span>
          <StatusBadge status={approval?.state ?? "expired"} />
          {#if approval && canDecide(approval) && isOwn(approval, session.me?.name)}
            <div class="border-line w-full rounded-md border"><ApprovalRequest {approval} /></div>
          {:else if approval?.state === "pending"}
            <p class="text-muted w-full text-xs break-words">{progressText(approval)}</p>
          {:else if approval?.decided_by}
            <p class="text-muted w-full text-xs break-words">Decided by {approval.decided_by}{approval.reason ? `: ${approval.reason}` : ""}</p>
          {/if}
        </li>
      {/each}
    </ul>
    <div class="flex flex-wrap items-center gap-x-4 gap-y-2">
      {#if canAskAgain}
        <button type="button" class="btn btn-primary" disabled={asking} onclick={again}>Regenerate answer</button>
      {:else if held.some(({ approval }) => approval?.state === "pending")}
        <p class="text-muted min-w-0 flex-1 basis-56">Waiting for an approver. You can continue in another conversation.</p>
      {/if}
      <a class="link text-xs" href="#/approvals">Approvals</a>
    </div>
  </section>
{/if}
