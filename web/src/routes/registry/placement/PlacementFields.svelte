<script lang="ts">
  import type { PlacementForm } from "$lib/placement/form";

  let { form = $bindable() }: { form: PlacementForm } = $props();

  const id = $props.id();
</script>

<fieldset class="space-y-3">
  <legend class="sr-only">Placement</legend>
  <div>
    <label class="label" for="{id}-on">Run only on</label>
    <input id="{id}-on" class="field sm:w-64" autocomplete="off" spellcheck="false" maxlength="63" placeholder="any node" aria-describedby="{id}-on-hint" bind:value={form.on} />
    <p id="{id}-on-hint" class="hint">The name of a node, or a label of nodes.</p>
  </div>
  <div>
    <label class="flex items-center gap-2 text-sm font-medium"><input type="checkbox" aria-describedby="{id}-hint" bind:checked={form.stateless} />Stateless</label>
    <p id="{id}-hint" class="hint">The server keeps nothing that later calls need. All people then share its process, which may move at any time, and run on several nodes.</p>
  </div>
  {#if form.stateless}
    <div>
      <label class="label" for="{id}-replicas">Replicas, each on another node</label>
      <input id="{id}-replicas" class="field w-40 tabular-nums" type="number" min="1" max="64" step="1" placeholder="1" bind:value={form.replicas} />
    </div>
  {:else}
    <div>
      <label class="flex items-center gap-2 text-sm font-medium"><input type="checkbox" aria-describedby="{id}-caches-hint" bind:checked={form.onlyCaches} />Only caches</label>
      <p id="{id}-caches-hint" class="hint">Its files outside private home folders are only caches or logs, or on a disk that all nodes share. The server may leave them when it moves.</p>
    </div>
  {/if}
  <div>
    <label class="label" for="{id}-memory">Memory limit in MB</label>
    <input id="{id}-memory" class="field w-40 tabular-nums" type="number" min="10" step="any" placeholder="none" aria-describedby="{id}-memory-hint" bind:value={form.memoryMb} />
    <p id="{id}-memory-hint" class="hint">A process that uses more is restarted, and loses what it keeps in memory.</p>
  </div>
</fieldset>
