<script lang="ts">
  import { post } from "$lib/api";
  import type { Collection, NewCollection } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";

  let { onadded, onclose }: { onadded: (collection: Collection) => void; onclose: () => void } = $props();

  const id = $props.id();
  let name = $state("");

  async function add() {
    const [done, close] = [onadded, onclose];
    done(await post<Collection>("/collections", { name: name.trim() } satisfies NewCollection));
    close();
  }
</script>

<FormDialog title="Add collection" action="Add" disabled={name.trim() === ""} onsubmit={add} {onclose}>
  <div>
    <label class="label" for="{id}-name">Name</label>
    <input id="{id}-name" class="field" required autocomplete="off" spellcheck="false" placeholder="handbook" aria-describedby="{id}-hint" bind:value={name} />
    <p id="{id}-hint" class="hint">A collection holds documents that you can share together. It is private until you share it.</p>
  </div>
</FormDialog>
