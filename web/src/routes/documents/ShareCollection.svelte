<script lang="ts">
  // Changes who may read and write a collection.
  import { NOTHING_KNOWN, readKnown } from "$lib/access/known";
  import { callersOf } from "$lib/access/rules";
  import { patch, path } from "$lib/api";
  import { changeOfRights } from "$lib/documents/access";
  import type { Collection } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";
  import ListField from "../../components/ListField.svelte";

  let { collection, onchanged, onclose }: { collection: Collection; onchanged: () => void; onclose: () => void } = $props();

  let readers = $derived(collection.readers ?? []);
  let writers = $derived(collection.writers ?? []);
  let known = $state.raw(NOTHING_KNOWN);
  void readKnown().then((names) => (known = names));

  async function save() {
    const change = changeOfRights(collection, { readers, writers });
    if (Object.values(change).flat().length > 0) await patch(path`/collections/${collection.name}`, change);
    onchanged();
    onclose();
  }
</script>

<FormDialog title="Share {collection.name}" action="Save" onsubmit={save} {onclose}>
  <ListField label="Readers" bind:values={readers} known={callersOf(known)} placeholder="Add a reader" hint="Enter “everyone”, user:NAME, group:NAME, key:NAME or role:ROLE." />
  <ListField label="Writers" bind:values={writers} known={callersOf(known)} placeholder="Add a writer" hint="Writers can also add, replace and delete documents." />
</FormDialog>
