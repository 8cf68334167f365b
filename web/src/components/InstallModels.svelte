<script lang="ts">
  // Installs the models of a feature on all nodes: their size, a button, the progress, and the nodes that are left without them.
  import { size } from "$lib/format";
  import { Installation, installations } from "$lib/installation.svelte";
  import { type Missing, missingFor, missingOn, obstacles } from "$lib/models";
  import { owned } from "$lib/resource.svelte";
  import type { ModelFeature, NodeModels } from "$lib/types";
  import Problem from "./Problem.svelte";

  /** `oninstalled` is called when every node has loaded the models. */
  let { feature, primary = false, oninstalled }: { feature: ModelFeature; primary?: boolean; oninstalled: () => void } = $props();

  const missing = owned<Missing>();
  let error = $state.raw<Error | null>(null);
  const running = $derived(installations.get(feature));
  const nodes = $derived(running?.nodes ?? missing.data?.nodes ?? []);
  const failed = $derived(obstacles(nodes.filter(hasFailed)));
  const leftOut = $derived(obstacles(nodes.filter((node) => !hasFailed(node))));

  void missing.load((signal) => missingFor(feature, signal));

  $effect(() => {
    const installation = running;
    if (!installation) return;
    const ended = () => {
      error = installation.error;
      missing.update(() => missingOn(installation.nodes));
      if (installation.isComplete) oninstalled();
    };
    installation.onended.add(ended);
    return () => installation.onended.delete(ended);
  });

  function hasFailed(node: NodeModels): boolean {
    return node.status.state === "failed";
  }
  function start() {
    error = null;
    const before = nodes.map((node) => (hasFailed(node) ? { ...node, status: { ...node.status, state: "missing" as const, received_bytes: 0, detail: null } } : node));
    void new Installation(before).run(feature);
  }
  /** Names the nodes that will download, unless the cluster has only one. */
  function places(): string {
    if (nodes.length === 1) return "";
    const names = nodes.filter(({ status }) => status.missing.length > 0).map(({ name }) => name);
    return names.length === 1 ? ` on ${names.join()}` : ` on ${names.length} nodes`;
  }
</script>

<div class="flex max-w-full min-w-0 flex-col items-start gap-2 text-left">
  {#if error ?? missing.error}<Problem error={(error ?? missing.error)!} what="Installation failed" />{/if}
  {#each failed as reason (reason)}<div class="max-w-full"><Problem error={new Error(reason)} what="Installation failed" /></div>{/each}
  {#if running}
    {const share = $derived(running.downloadedShare)}
    <p class="flex flex-wrap items-center gap-x-3 text-sm" role="status">
      <progress class="h-2 w-40" value={share} aria-label="Download"></progress>
      <span class="text-muted tabular-nums">{share < 1 ? `${Math.floor(share * 100)} %` : "Loading the models"}</span>
    </p>
  {:else if missing.data && missing.data.names.length > 0}
    <button type="button" class={["btn", primary && "btn-primary"]} onclick={start}>Install ({size(missing.data.bytes)}){places()}</button>
  {:else if missing.data}
    {const installed = $derived(nodes.filter(({ status }) => !status.detail && status.missing.length === 0))}
    {#if installed.length === nodes.length}
      <p class="text-muted text-sm">Installed</p>
    {:else if installed.length > 0}
      <p class="text-muted text-sm">Installed on {installed.length} of {nodes.length} nodes</p>
    {/if}
  {/if}
  {#each leftOut as reason (reason)}<p class="text-muted text-sm">{reason}</p>{/each}
</div>
