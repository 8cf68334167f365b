<script lang="ts">
  // Names the tools of a server whose definition has changed since it was accepted.
  import FileDiff from "@lucide/svelte/icons/file-diff";
  import { plural } from "$lib/format";
  import { toolChanges } from "$lib/guards/api";
  import { Resource } from "$lib/resource.svelte";
  import type { ToolChange } from "$lib/types";

  let { server }: { server: string } = $props();

  /** Tools that are named. */
  const NAMES = 5;
  const list = new Resource<ToolChange[]>();
  const tools = $derived((list.data ?? []).filter((change) => change.server === server).map(({ tool }) => tool));

  $effect(() => {
    server;
    void list.load((signal) => toolChanges.list({ signal }));
  });
</script>

{#if tools.length > 0}
  <div class="bg-warn-soft border-warn/40 mb-4 flex flex-wrap items-center gap-3 rounded-xl border p-4 text-sm">
    <FileDiff class="text-warn size-4 shrink-0" aria-hidden="true" />
    <p class="min-w-0 flex-1 basis-56 break-words">
      The {tools.length === 1 ? "definition" : "definitions"} of {plural(tools.length, "tool")} {tools.length === 1 ? "has" : "have"} changed: {tools.slice(0, NAMES).join(", ")}{tools.length > NAMES ? " …" : ""}. Guards can hide changed tools until you accept the new definition.
    </p>
    <a class="btn" href="#/access/guards?server={encodeURIComponent(server)}">Compare definitions</a>
  </div>
{/if}
