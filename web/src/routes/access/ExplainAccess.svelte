<script lang="ts">
  // Whether a user or key may call a tool, and which access rule decides.
  import { accessRules } from "$lib/access/api";
  import type { Known } from "$lib/access/known";
  import { callerNames, splitToolName } from "$lib/access/names";
  import type { AccessExplanation, AccessQuestion } from "$lib/types";
  import Problem from "../../components/Problem.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import ToolInput from "../../components/ToolInput.svelte";
  import RuleText from "./RuleText.svelte";

  let { known }: { known: Known } = $props();

  const id = $props.id();
  let caller = $state("");
  let tool = $state("");
  let json = $state("");
  let asking = $state(false);
  let answer = $state.raw<AccessExplanation | null>(null);
  let error = $state.raw<Error | null>(null);
  const decision = $derived.by(() => {
    if (!answer?.allowed) return "denied";
    if (answer.depends_on_arguments) return "conditional";
    return answer.rule?.effect === "ask" ? "approval_needed" : "allowed";
  });

  function argumentsOf(text: string): unknown {
    try {
      return JSON.parse(text);
    } catch (reason) {
      throw new Error(`The arguments are not valid JSON: ${(reason as Error).message}`);
    }
  }

  async function explain(event: SubmitEvent) {
    event.preventDefault();
    asking = true;
    error = null;
    answer = null;
    try {
      const question: AccessQuestion = { caller: caller.trim(), ...splitToolName(tool.trim()), ...(json.trim() && { arguments: argumentsOf(json) }) };
      answer = await accessRules.explain(question);
    } catch (reason) {
      error = reason as Error;
    } finally {
      asking = false;
    }
  }
</script>

<section class="panel" aria-label="Check access">
  <div class="panel-head">
    <h2>Check access</h2>
    <p class="text-muted text-xs">Shows whether a user or key may call a tool, and which rule decides.</p>
  </div>
  <form class="space-y-4 p-4" onsubmit={explain}>
    <div class="grid items-end gap-4 sm:grid-cols-[minmax(0,1fr)_minmax(0,1fr)_auto]">
      <div>
        <label class="label" for="{id}-caller">User or key</label>
        <input id="{id}-caller" class="field" required list="{id}-callers" autocomplete="off" spellcheck="false" placeholder="ada" bind:value={caller} />
        <datalist id="{id}-callers">{#each callerNames(known.users, known.keys) as name (name)}<option value={name}></option>{/each}</datalist>
      </div>
      <div>
        <label class="label" for="{id}-tool">Tool</label>
        <ToolInput id="{id}-tool" required placeholder="shop__delete_order" bind:value={tool} />
      </div>
      <button type="submit" class="btn" disabled={asking}>{asking ? "Checking …" : "Check access"}</button>
    </div>
    <details>
      <summary class="text-muted w-fit text-xs">Call arguments</summary>
      <div class="mt-2">
        <label class="label" for="{id}-json">Arguments as JSON</label>
        <textarea id="{id}-json" class="field font-mono text-xs" rows="3" spellcheck="false" aria-describedby="{id}-json-hint" placeholder={'{"amount": 120}'} bind:value={json}></textarea>
        <p id="{id}-json-hint" class="hint">Optional. Only access rules with a condition depend on the arguments.</p>
      </div>
    </details>
  </form>
  <div aria-live="polite">
    {#if error}
      <div class="px-4 pb-4"><Problem {error} /></div>
    {:else if answer}
      <div class="border-line bg-raised mx-4 mb-4 space-y-2 rounded-lg border p-3 text-sm">
        <p class="flex flex-wrap items-center gap-2"><StatusBadge status={decision} />{answer.reason}</p>
        {#if answer.rule}
          <div><RuleText rule={answer.rule} /></div>
          <p class="text-muted text-xs">Rule <a class="link font-mono underline" href="#/access/rules?show={answer.rule.id}">{answer.rule.id}</a>{answer.rule.note ? `: ${answer.rule.note}` : ""}</p>
        {/if}
        {#each answer.closed_by ?? [] as rule (rule.id)}<div><RuleText {rule} /></div>{/each}
        {#each answer.differing ?? [] as other, index (index)}
          <p>But {other.allowed ? "allowed" : "denied"} for <bdi class="font-medium">{other.name}</bdi>: {other.reason}</p>
        {/each}
      </div>
    {/if}
  </div>
</section>
