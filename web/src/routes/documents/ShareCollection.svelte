<script lang="ts">
  // Changes who may read and write a collection.
  import { untrack } from "svelte";
  import { NOTHING_KNOWN, readKnown } from "$lib/access/known";
  import { callersOf } from "$lib/access/rules";
  import { path } from "$lib/api";
  import { readFields, write } from "$lib/changes/write";
  import { changeOfRights } from "$lib/documents/access";
  import type { Collection } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";
  import ListField from "../../components/ListField.svelte";

  let { collection, onchanged, onclose }: { collection: Collection; onchanged: () => void; onclose: () => void } = $props();

  const before = untrack(() => collection);
  let readers = $state.raw(before.readers ?? []);
  let writers = $state.raw(before.writers ?? []);
  let known = $state.raw(NOTHING_KNOWN);
  void readKnown().then((names) => (known = names));

  /** A caller has one right, so the lists are merged as one map. */
  function rightsByCaller({ readers = [], writers = [] }: Pick<Collection, "readers" | "writers">): Record<string, string> {
    return Object.fromEntries([...readers.map((caller) => [caller, "reader"]), ...writers.map((caller) => [caller, "writer"])]);
  }
  function listsOf(rights: Record<string, string>) {
    const callersWith = (right: string) => Object.keys(rights).filter((caller) => rights[caller] === right);
    return { readers: callersWith("reader"), writers: callersWith("writer") };
  }

  async function save() {
    const [address, done, close] = [path`/collections/${before.name}`, onchanged, onclose];
    await write({
      subject: `collection ${before.name}`,
      loaded: rightsByCaller(before),
      edited: rightsByCaller({ readers, writers }),
      read: readFields(address, rightsByCaller),
      request: (wanted, present) => ({ method: "PATCH", path: address, body: changeOfRights(listsOf(present), listsOf(wanted)) }),
      labels: Object.fromEntries([...readers, ...writers, ...Object.keys(rightsByCaller(before))].map((caller) => [caller, `Right of ${caller}`])),
      preview: false,
    });
    done();
    close();
  }
</script>

<FormDialog title="Share {collection.name}" action="Save" onsubmit={save} {onclose}>
  <ListField label="Readers" bind:values={readers} known={callersOf(known)} placeholder="Add a reader" hint="Enter “everyone”, user:NAME, group:NAME, key:NAME or role:ROLE." />
  <ListField label="Writers" bind:values={writers} known={callersOf(known)} placeholder="Add a writer" hint="Writers can also add, replace and delete documents." />
</FormDialog>
