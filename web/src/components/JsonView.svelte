<script lang="ts">
  // JSON, formatted, with marks at lines that differ from another value.
  import { type Change, changeAt, LINES_MAX, linesOf } from "$lib/json/lines";
  import Copy from "./Copy.svelte";

  let {
    value,
    changed,
    label = "JSON",
    class: className = "max-h-96",
  }: { value: unknown; changed?: ReadonlyMap<string, Change>; label?: string; class?: string } = $props();

  const lines = $derived(linesOf(value));
  const COLORS = { key: "text-accent", string: "text-ok", number: "text-warn", literal: "text-probe", mark: "text-faint" };
</script>

<div class="bg-sunken border-line relative rounded-lg border">
  <div class="absolute top-1 right-1 z-10"><Copy text={() => JSON.stringify(value, null, 2)} label="Copy {label}" /></div>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
  <div class="overflow-auto p-3 pr-10 {className}" tabindex="0" role="group" aria-label={label}>
    <pre class="font-mono text-xs leading-relaxed">{#each lines as line, index (index)}{const change = $derived(changed ? changeAt(line.path, changed) : null)}<span
          class={["block w-max min-w-full pr-2", change === "added" && "bg-ok-soft", change === "changed" && "bg-warn-soft", change === "removed" && "bg-bad-soft"]}
          >{"  ".repeat(line.indent)}{#each line.tokens as token, at (at)}<span class={COLORS[token.kind]}>{token.text}</span>{/each}{#if change}<span class="sr-only"> ({change})</span>{/if}</span
        >{/each}{#if lines.length >= LINES_MAX}<span class="text-muted">… only the first {LINES_MAX} lines are shown</span>{/if}</pre>
  </div>
</div>
