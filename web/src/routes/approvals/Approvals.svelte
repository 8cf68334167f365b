<script lang="ts">
  // Tool calls that require approval: those that the signed-in person can decide, and the person's own.
  import ShieldCheck from "@lucide/svelte/icons/shield-check";
  import { untrack } from "svelte";
  import { approvals } from "$lib/approvals/approvals.svelte";
  import { keepPlaces } from "$lib/approvals/requests";
  import { session } from "$lib/session.svelte";
  import type { CallApproval } from "$lib/types";
  import Empty from "../../components/Empty.svelte";
  import Loading from "../../components/Loading.svelte";
  import PageFrame from "../../components/PageFrame.svelte";
  import Problem from "../../components/Problem.svelte";
  import ApprovalRequest from "./ApprovalRequest.svelte";

  /** The requests for a decision since the page was opened. */
  let shown = $state.raw<CallApproval[]>([]);
  const listed = $derived(new Set((approvals.data ?? []).map(({ id }) => id)));
  const others = $derived((approvals.data ?? []).filter(({ id }) => !shown.some((approval) => approval.id === id)));
  const groups = $derived([
    { title: "Waiting for other approvers", items: others.filter(({ state }) => state === "pending") },
    { title: "Decided calls", items: others.filter(({ state }) => state !== "pending") },
  ]);

  $effect(() => {
    const current = approvals.data ?? [];
    shown = keepPlaces(
      untrack(() => shown),
      current,
    );
  });

  function decided(approval: CallApproval) {
    shown = shown.map((known) => (known.id === approval.id ? approval : known));
  }
</script>

<svelte:head><title>Approvals · Troupe</title></svelte:head>
<PageFrame title="Approvals" layout="max-w-4xl">
  <div class="space-y-4">
    {#if approvals.error}<Problem error={approvals.error} what="The approvals could not be loaded" again={approvals.read} />{/if}
    {#if approvals.data}
      <section class="panel" aria-label="Waiting for your approval">
        <div class="panel-head"><h2>Waiting for your approval</h2></div>
        {#if shown.length === 0}
          <Empty title="No calls to approve" icon={ShieldCheck}>
            Access rules can require a person to approve tool calls. The calls that you can approve appear here.
            {#if session.may("admin")}<a class="link" href="#/access/rules">Add an access rule</a> to require approval.{/if}
          </Empty>
        {:else}
          <div class="divide-line divide-y">
            {#each shown as approval (approval.id)}<ApprovalRequest {approval} isListed={listed.has(approval.id)} ondecided={decided} />{/each}
          </div>
        {/if}
      </section>
      {#each groups as { title, items } (title)}
        {#if items.length > 0}
          <section class="panel" aria-label={title}>
            <div class="panel-head"><h2>{title}</h2></div>
            <div class="divide-line divide-y">{#each items as approval (approval.id)}<ApprovalRequest {approval} />{/each}</div>
          </section>
        {/if}
      {/each}
      {#if session.may("admin")}<p class="text-muted px-1 text-xs">All decisions are in the <a class="link" href="#/access/audit">audit log</a>.</p>{/if}
    {:else if !approvals.error}
      <Loading label="Loading approvals" />
    {/if}
  </div>
</PageFrame>
