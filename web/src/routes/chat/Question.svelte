<script lang="ts">
  // What the person said: words, or a form that was run.
  import { submissionOf } from "$lib/chat/submission";
  import { moment } from "$lib/format";
  import Values from "../../components/Values.svelte";

  let { text, at }: { text: string; at?: string } = $props();

  const submission = $derived(submissionOf(text));
</script>

<div class="bg-accent-soft max-w-[85%] rounded-2xl rounded-br-md px-4 py-2.5 leading-relaxed break-words" title={at && moment(at)}>
  {#if submission}
    <p><code class="font-mono text-xs font-semibold">{submission.tool}</code> <span class="text-muted text-sm">on {submission.server}</span></p>
    <Values values={Object.entries(submission.arguments).map(([name, value]) => ({ name, value }))} />
  {:else}
    <p class="whitespace-pre-wrap [unicode-bidi:plaintext]" dir="auto">{text}</p>
  {/if}
</div>
