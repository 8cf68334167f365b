<script lang="ts">
  // Asks the person to approve calls that may change something. Shows all that will be sent.
  import ShieldQuestion from "@lucide/svelte/icons/shield-question-mark";
  import { SvelteSet } from "svelte/reactivity";
  import { readText } from "$lib/access/rules";
  import { allowForGood } from "$lib/chat/allowed.svelte";
  import { allowableForGood, allowableTools } from "$lib/chat/calls";
  import { now } from "$lib/clock.svelte";
  import { count } from "$lib/format";
  import { toasts } from "$lib/toasts.svelte";
  import type { ApprovalDecision, ApprovalRequest } from "$lib/types";
  import ArgumentList from "../approvals/ArgumentList.svelte";

  let { turnId, request, ondecide }: { turnId: string; request: ApprovalRequest; ondecide: (decision: ApprovalDecision, allowed: string[]) => Promise<boolean> } = $props();

  const id = $props.id();
  const rejected = new SvelteSet<number>();
  let deciding = $state(false);
  const total = $derived(request.calls.length);
  const chosen = $derived(request.calls.filter((_, index) => !rejected.has(index)));
  const expired = $derived(now() > Date.parse(request.expires_at));
  const allowable = $derived(expired ? [] : allowableTools(chosen));
  const unannotated = $derived(expired ? [] : allowableForGood(chosen));

  async function decide(approved: boolean, allowed: string[] = [], for_this_answer?: true) {
    deciding = true;
    const decision = { turn_id: turnId, number: request.number, approved, rejected: approved ? [...rejected] : [], for_this_answer };
    // The card disappears when the turn continues.
    if (!(await ondecide(decision, allowed))) deciding = false;
  }

  async function approveForGood() {
    deciding = true;
    try {
      await allowForGood(unannotated);
    } catch (error) {
      toasts.failed("Tool not allowed", error);
      deciding = false;
      return;
    }
    await decide(true);
  }
</script>

<section class="panel border-warn/50 space-y-3 p-4 text-sm" aria-label="Approval">
  <p class="flex items-center gap-2 font-semibold"><ShieldQuestion class="text-warn size-4 shrink-0" aria-hidden="true" />{total === 1 ? "Call this tool?" : `Make these ${count(total)} calls?`}</p>
  {#each request.calls as call, index (index)}
    <div class={["space-y-1.5", index > 0 && "border-line border-t pt-3"]}>
      <svelte:element this={total > 1 ? "label" : "p"} class="flex items-center gap-2">
        {#if total > 1}
          <input type="checkbox" class="size-4 shrink-0" disabled={deciding || expired} bind:checked={() => !rejected.has(index), (checked) => (checked ? rejected.delete(index) : rejected.add(index))} />
        {/if}
        <span class="min-w-0 break-words"><code class="font-mono text-xs font-semibold">{call.tool}</code> <span class="text-muted">on {call.server}{call.needs_approval || call.may_change ? "" : " (read-only)"}{call.in_script ? ", from a script" : ""}</span></span>
      </svelte:element>
      <ArgumentList value={call.arguments} whole />
      {#each call.inserted ?? [] as content, place (place)}
        <p class="break-words">This call sends <bdi class="font-medium">{content.name}</bdi> ({count(content.size_bytes)} bytes){content.preview ? ", which begins with:" : "."}</p>
        {#if content.preview}<pre class="text-muted font-mono text-xs break-all whitespace-pre-wrap">{content.preview}</pre>{/if}
      {/each}
      {#if call.after}
        <p class="text-warn font-medium break-words">This call could pass on {readText(call.after)}.</p>
      {:else if call.has_untyped_url}
        <p class="text-warn font-medium">You did not type this URL, and it could carry data from this chat.</p>
      {/if}
      {#if call.may_repeat}<p class="text-warn font-medium">This call may repeat a change that was already made.</p>{/if}
      {#if call.replaces}
        <p class="text-warn break-words">This call replaces the whole text of {call.replaces.file}{call.replaces.certain ? "" : " if the file exists"}.</p>
      {/if}
    </div>
  {/each}
  <div class="flex flex-wrap items-center gap-2">
    <button type="button" class="btn btn-primary" disabled={deciding || (chosen.length === 0 && !expired)} onclick={() => decide(true)}>
      {expired ? "Renew request" : chosen.length < total ? `Approve ${count(chosen.length)} of ${count(total)}` : "Approve"}
    </button>
    <button type="button" class="btn" disabled={deciding} onclick={() => decide(false)}>Reject</button>
    {#if allowable.length > 0}
      <button type="button" class="btn" disabled={deciding} aria-describedby="{id}-allow" onclick={() => decide(true, [], true)}>Allow for this answer</button>
      <button type="button" class="btn" disabled={deciding} aria-describedby="{id}-allow" onclick={() => decide(true, allowable)}>Allow in this chat</button>
      {#if unannotated.length > 0}<button type="button" class="btn" disabled={deciding} aria-describedby="{id}-for-good" onclick={approveForGood}>Allow for good</button>{/if}
      <p id="{id}-allow" class="text-muted w-full text-xs break-words">“Allow in this chat” also approves all later calls of {allowable.join(", ")}, with any arguments. “Allow for this answer” does so until this answer ends.</p>
      {#if unannotated.length > 0}
        <p id="{id}-for-good" class="text-muted w-full text-xs break-words">Troupe does not know whether {unannotated.map(({ server, tool }) => `${server}/${tool}`).join(", ")} can change something. “Allow for good” approves its calls in all your chats, with any arguments.</p>
      {/if}
    {/if}
  </div>
</section>
