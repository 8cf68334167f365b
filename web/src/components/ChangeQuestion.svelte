<script lang="ts">
  // A question of `write`, above the form that is being saved. The form keeps its input if the person cancels.
  import { onDestroy, untrack } from "svelte";
  import type { OpenQuestion } from "$lib/changes/questions.svelte";
  import ConsequenceList from "./ConsequenceList.svelte";
  import Dialog from "./Dialog.svelte";

  let { open }: { open: OpenQuestion } = $props();

  const { question, answer } = untrack(() => open);
  const title = { conflicts: "Conflicting changes", removed: "Removed in the meantime", consequences: "Confirm the change" }[question.kind];

  // A question must not outlast the session.
  onDestroy(() => answer(null));
</script>

<Dialog {title} onclose={() => answer(null)}>
  <div class="space-y-3 text-sm wrap-anywhere">
    {#if question.kind === "conflicts"}
      <p>Another person changed the same fields of the {question.subject} while you were editing. With either choice, all other changes of both of you are kept.</p>
      {#each question.conflicts as { field, mine, theirs }, index (index)}
        <div class="border-line rounded-lg border p-3">
          <h3 class="font-semibold first-letter:uppercase">{field}</h3>
          <dl class="mt-1 grid grid-cols-[auto_minmax(0,1fr)] gap-x-4 gap-y-1 whitespace-pre-wrap">
            <dt class="text-muted">Their value</dt><dd>{theirs}</dd>
            <dt class="text-muted">Your value</dt><dd>{mine}</dd>
          </dl>
        </div>
      {/each}
    {:else if question.kind === "removed"}
      <p>Another person removed the {question.subject} while you were editing. You can add it again with the values of your form.</p>
    {:else}
      {#if question.items}<p>This change of the {question.subject} has consequences:</p>{/if}
      <ConsequenceList items={question.items} />
    {/if}
  </div>
  {#snippet footer()}
    <button type="button" class="btn" onclick={() => answer(null)}>Cancel</button>
    {#if question.kind === "conflicts"}
      <button type="button" class="btn" onclick={() => answer("theirs")}>Keep their values</button>
      <button type="button" class="btn btn-primary" onclick={() => answer("mine")}>Save my values</button>
    {:else}
      <button type="button" class="btn btn-primary" onclick={() => answer("mine")}>{question.kind === "removed" ? "Add again" : question.action}</button>
    {/if}
  {/snippet}
</Dialog>
