<script lang="ts">
  import { get, ProblemError } from "$lib/api";
  import { registry } from "$lib/registry";
  import { Resource } from "$lib/resource.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import type { ClusterStatus } from "$lib/types";
  import Confirm from "../../../components/Confirm.svelte";
  import Problem from "../../../components/Problem.svelte";

  let { name, nodes, onclose, onmoved }: { name: string; nodes: string[]; onclose: () => void; onmoved: () => void } = $props();

  const SERVER_STAYS = "T8015";
  const id = $props.id();
  const cluster = new Resource<ClusterStatus>();
  void cluster.load((signal) => get<ClusterStatus>("/cluster", undefined, { signal }));
  const targets = $derived(cluster.data?.members.filter((member) => member.state === "up") ?? []);
  let node = $state("");
  /** Leaving files is offered only after the node has said that they would stay. */
  let wasRefused = $state(false);
  let leavesFiles = $state(false);

  async function move() {
    try {
      const server = name; // the dialog may be closed before the response
      const moved = await registry.move(server, { node, leave_files: leavesFiles });
      toasts.ok(`${server} is on ${moved.nodes.join(", ")}`);
      onmoved();
    } catch (error) {
      wasRefused ||= error instanceof ProblemError && error.code === SERVER_STAYS;
      throw error;
    }
  }
</script>

<Confirm title="Move {name}" action={leavesFiles ? "Move without the files" : "Move"} danger={leavesFiles} onconfirm={move} {onclose}>
  <p>Running calls finish first. The private home folder of a sandboxed server moves with it, and the move is refused if files or changes would stay behind. What the server keeps only in memory is lost. A move can take five minutes.</p>
  {#if cluster.error}<Problem error={cluster.error} what="The nodes could not be loaded" />{/if}
  <div>
    <label class="label" for="{id}-node">New home node</label>
    <select id="{id}-node" class="field" required bind:value={node}>
      <option value="" disabled>Choose a node</option>
      {#each targets as target (target.id)}<option value={target.name}>{target.name}{nodes.includes(target.name) ? " (runs the server)" : ""}</option>{/each}
    </select>
  </div>
  {#if wasRefused}
    <div>
      <label class="flex items-center gap-2 font-medium"><input type="checkbox" aria-describedby="{id}-hint" bind:checked={leavesFiles} />Leave the files behind</label>
      <p id="{id}-hint" class="hint">The server answers without the files and changes that only its former node has.</p>
    </div>
  {/if}
</Confirm>
