<script lang="ts">
  // A tool call that requires approval: caller, tool and arguments, and the decision.
  import { tick } from "svelte";
  import { readText } from "$lib/access/rules";
  import { approvals } from "$lib/approvals/approvals.svelte";
  import { callerText, canDecide, progressText } from "$lib/approvals/requests";
  import { moment } from "$lib/format";
  import { session } from "$lib/session.svelte";
  import type { CallApproval, CallApprovalDecision } from "$lib/types";
  import Confirm from "../../components/Confirm.svelte";
  import Problem from "../../components/Problem.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import ArgumentList from "./ArgumentList.svelte";

  let {
    approval,
    isListed = true,
    ondecided,
  }: {
    approval: CallApproval;
    /** Whether the approval still exists. */
    isListed?: boolean;
    ondecided?: (decided: CallApproval) => void;
  } = $props();

  const id = $props.id();
  let card: HTMLElement | undefined;
  let approving = $state(false);
  let rejecting = $state(false);
  let reason = $state("");
  let error = $state.raw<Error | null>(null);
  const caller = $derived(callerText(approval));
  /** An approved call can be made, and its approval used, before the response arrives. */
  const exists = $derived(isListed || approving);
  const isOpen = $derived(exists && canDecide(approval));
  const needsPerson = $derived(approval.requirements?.some(({ in_person, approved_by }) => in_person && approved_by === undefined));

  async function decide(decision: CallApprovalDecision) {
    ondecided?.(await approvals.decide(approval.id, decision));
  }
  /** The buttons are gone after a decision: the focus stays at the request. */
  async function keepFocus() {
    await tick();
    if (card?.isConnected && !isOpen) card.focus();
  }
  async function approve() {
    approving = true;
    error = null;
    try {
      await decide({ approved: true });
      await keepFocus();
    } catch (reason) {
      error = reason as Error;
    } finally {
      approving = false;
    }
  }
  function closeRejection() {
    rejecting = false;
    void keepFocus();
  }
</script>

<article bind:this={card} tabindex="-1" class="space-y-3 p-4 -outline-offset-2" aria-labelledby="{id}-title">
  <div class="flex flex-wrap items-start gap-x-3 gap-y-1">
    <div class="min-w-0 flex-1 basis-56">
      <h3 id="{id}-title" class="text-sm font-semibold break-words"><code class="font-mono">{approval.tool}</code> on {approval.server} <span class="font-normal">for {caller}</span></h3>
      <p class="text-muted mt-0.5 text-xs">
        Requested {moment(approval.asked_at)}{#if exists && approval.state === "pending"}, expires {moment(approval.expires_at)}{/if}
        {#if session.may("admin")}· <a class="link" href="#/access/rules?rule={approval.rule}">View access rule</a>{/if}
      </p>
    </div>
    {#if exists || approval.state !== "pending"}<StatusBadge status={approval.state} />{:else}<StatusBadge status="closed" />{/if}
  </div>
  {#if approval.after}<p class="text-warn text-sm font-medium break-words">This call could pass on {readText(approval.after)} ({moment(approval.after.at)}).</p>{/if}
  <ArgumentList value={approval.arguments} />
  {#if exists && approval.state === "pending"}
    <p class="text-sm break-words" aria-live="polite">{progressText(approval)}</p>
    {#if !isOpen && needsPerson}<p class="text-muted text-sm">To approve in person, an approver signs in with an account or an invitation link.</p>{/if}
  {/if}
  {#if isOpen}
    <div class="flex flex-wrap gap-2">
      <button type="button" class="btn btn-primary" aria-label="Approve {approval.tool} for {caller}" disabled={approving} onclick={approve}>{approving ? "Approving …" : "Approve"}</button>
      <button type="button" class="btn btn-danger" aria-label="Reject {approval.tool} for {caller}" disabled={approving} onclick={() => (rejecting = true)}>Reject</button>
    </div>
  {:else if approval.state !== "pending"}
    <p class="text-sm break-words">{approval.state === "approved" ? "Approved" : "Rejected"} by {approval.decided_by}{approval.reason ? `: ${approval.reason}` : ""}</p>
    {#if exists && approval.state === "approved"}<p class="text-muted text-sm">The caller can make this call once, until {moment(approval.expires_at)}.</p>{/if}
  {:else if !exists}
    <p class="text-muted text-sm">Another approver decided, or the request expired.</p>
  {/if}
  {#if error}<Problem {error} what="The approval was not saved" />{/if}
</article>

{#if rejecting}
  <Confirm title="Reject {approval.tool} for {caller}" action="Reject" onclose={closeRejection} onconfirm={() => decide({ approved: false, ...(reason.trim() && { reason: reason.trim() }) })}>
    <label class="label" for="{id}-reason">Reason</label>
    <!-- svelte-ignore a11y_autofocus -->
    <input id="{id}-reason" class="field" maxlength="500" autocomplete="off" autofocus placeholder="This customer has open orders" aria-describedby="{id}-reason-hint" bind:value={reason} />
    <p id="{id}-reason-hint" class="hint">Optional. The caller sees the reason, and can request the same call again after 10 minutes.</p>
  </Confirm>
{/if}
