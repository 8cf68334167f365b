<script lang="ts">
  import Copy from "./Copy.svelte";

  let { text, label }: { text: string; label: string } = $props();
</script>

<div class="bg-sunken border-line flex items-center gap-2 rounded-lg border p-2">
  <code class="min-w-0 flex-1 font-mono text-xs break-all whitespace-pre-wrap">{text}</code><Copy {text} {label} />
</div>
