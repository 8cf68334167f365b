<script lang="ts">
  import { get } from "$lib/api";
  import { moment } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { param } from "$lib/query";
  import Choice from "../../../components/Choice.svelte";
  import Loaded from "../../../components/Loaded.svelte";

  type Line = { at: string; level: "info" | "warn" | "error"; message: string; fields: Record<string, string> };
  let { node }: { node: string } = $props();

  const COLORS = { info: "", warn: "text-warn", error: "text-bad" };
  const log = polled(2_000, (signal) => get<{ items: Line[] }>("/log", { node, lines: 200, level: param("level") }, { signal }));
</script>

<section class="panel" aria-label="Log">
  <div class="panel-head"><h2>Log, newest first</h2><Choice name="level" label="Lowest level" texts={{ "": "All", warn: "Warnings", error: "Errors" }} /></div>
  <Loaded resource={log}>
    {#snippet children({ items })}
      <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
      <ol class="max-h-80 space-y-1 overflow-y-auto p-4 font-mono text-xs wrap-anywhere" tabindex="0" aria-label="Lines">
        {#each items.toReversed() as { at, level, message, fields }, index (index)}
          <li class={COLORS[level]}><span class="text-muted">{moment(at)} {level}</span> {message} <span class="text-muted">{Object.entries(fields).map((field) => field.join("=")).join(" ")}</span></li>
        {:else}
          <li class="text-muted">No lines</li>
        {/each}
      </ol>
    {/snippet}
  </Loaded>
</section>
