<script lang="ts">
  // Nodes as boxes. A server is a cell, sized by its calls and coloured by its warnings; it glides to its next node.
  import { flip } from "svelte/animate";
  import { prefersReducedMotion } from "svelte/motion";
  import { crossfade } from "svelte/transition";
  import { serverHref } from "$lib/console/addresses";
  import { cluster } from "$lib/console/cluster.svelte";
  import { plural, size } from "$lib/format";
  import { statusOf } from "$lib/registry";
  import { TONES, toneOf } from "$lib/tone";
  import type { CallGroup } from "$lib/types";
  import StatusBadge from "../../../components/StatusBadge.svelte";

  let { calls = [], only }: { calls?: CallGroup[]; only?: string } = $props();

  const CELLS_MAX = 24;
  const motion = { duration: () => (prefersReducedMotion.current ? 0 : 900) };
  const [send, receive] = crossfade(motion);

  const cells = $derived.by(() => {
    const counts = new Map(calls.map((group) => [group.name, group.calls]));
    const all = (cluster.data?.servers ?? []).map((server) => {
      const [{ name, node }, status] = [server, statusOf(server)];
      const isSlow = cluster.warnings.some(({ code, subject }) => code === "calls_slow" && subject === name);
      const trouble = status !== "online" ? status : isSlow ? "slow" : "";
      return { name, node, trouble, calls: counts.get(name) ?? 0 };
    });
    return all.sort((a, b) => Number(b.trouble !== "") - Number(a.trouble !== "") || b.calls - a.calls);
  });
  const most = $derived(Math.max(1, ...cells.map(({ calls }) => calls)));
</script>

{#snippet servers(node: string | null)}
  {@const here = cells.filter((cell) => cell.node === node)}
  <ul class="flex flex-1 flex-wrap content-start gap-1.5">
    {#each here.slice(0, CELLS_MAX).sort((a, b) => a.name.localeCompare(b.name)) as { name, trouble, calls } (name)}
      {@const tone = TONES[trouble ? toneOf(trouble) : calls > 0 ? "ok" : "idle"]}
      <li class="max-w-full" style:min-width="{3 + 5 * Math.sqrt(calls / most)}rem" in:receive={{ key: name }} out:send={{ key: name }} animate:flip={motion}>
        <a class={["block truncate rounded-md border border-current/30 px-2 py-1 text-xs hover:underline", tone.soft, tone.text]} href={serverHref(name)} title={plural(calls, "call")}><b class="font-semibold">{name}</b> {trouble}</a>
      </li>
    {/each}
    {#if here.length > CELLS_MAX}<li class="text-muted p-1.5 text-xs">and {here.length - CELLS_MAX} more</li>{/if}
  </ul>
{/snippet}

<div class="grid grid-cols-[repeat(auto-fit,minmax(15rem,1fr))] gap-4">
  {#each cluster.nodes.filter(({ id }) => !only || id === only) as node (node.id)}
    <section class={["panel flex flex-col gap-1.5 px-3 py-2", node.state === "down" && "bg-sunken border-dashed"]} aria-label="Node {node.name}">
      <div class="flex items-center gap-2">
        <h2 class="mr-auto truncate"><a class="hover:text-accent" href="#/console/nodes/{node.name}">{node.name}</a></h2>
        {#if node.is_leader && cluster.several}<span class="chip">leader</span>{/if}
        <StatusBadge status={node.state} bare />
      </div>
      {@render servers(node.id)}
      <p class="text-muted text-xs tabular-nums">
        {#if node.figures}
          {plural(node.figures.sessions, "session")} · {plural(node.figures.conversations, "conversation")} · CPU {cluster.cpuOf(node)} · memory {size(node.figures.memory_bytes)}
        {:else}No response{/if}
      </p>
    </section>
  {/each}
  {#if cells.some(({ node }) => node === null)}
    <section class="panel flex flex-col gap-1.5 px-3 py-2" aria-label="Servers without a node of their own"><h2>Remote or personal servers</h2>{@render servers(null)}</section>
  {/if}
</div>
