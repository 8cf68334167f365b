<script lang="ts">
  // The URL of a gRPC service, and the definition of its methods.
  import X from "@lucide/svelte/icons/x";
  import { textOf } from "$lib/file-text";
  import { type GrpcForm, inBase64, repeatedPath, withProtos } from "$lib/import/grpc";

  let { form = $bindable(), urlIssue = null, hasDescriptors = false }: { form: GrpcForm; urlIssue?: string | null; hasDescriptors?: boolean } = $props();

  const HINTS = {
    saved: "Troupe continues to use the uploaded definition.",
    reflection: "Troupe asks the service for its methods. The service must support server reflection.",
    protos: "Choose the files that define the service, and the files that they import.",
    descriptors: "Create the file with protoc and the options --include_imports, --include_source_info and --descriptor_set_out.",
  };
  const id = $props.id();
  let fileIssue = $state<string | null>(null);
  const repeated = $derived(repeatedPath(form.protos));

  async function addProtos({ currentTarget: input }: Event & { currentTarget: HTMLInputElement }) {
    const files = Array.from(input.files ?? []);
    const added = await Promise.all(files.map(async (file) => ({ name: file.name, text: await textOf(file) })));
    form.protos = withProtos(form.protos, added);
    input.value = "";
  }
  async function readDescriptors({ currentTarget: input }: Event & { currentTarget: HTMLInputElement }) {
    const file = input.files?.[0];
    if (!file) return;
    fileIssue = file.size === 0 ? `${file.name} is empty` : null;
    form.descriptors = file.size === 0 ? null : { name: file.name, base64: await inBase64(file) };
    input.value = "";
  }
</script>

<div>
  <label class="label" for="{id}-url">URL of the service</label>
  <input id="{id}-url" class="field font-mono text-xs" type="url" placeholder="https://orders.example.com:50051" autocomplete="off" required aria-invalid={urlIssue ? true : undefined} aria-describedby="{id}-url-hint" bind:value={form.url} />
  <p id="{id}-url-hint" class={urlIssue ? "text-bad mt-1 text-xs" : "hint"}>{urlIssue ?? "https:// uses TLS; http:// does not."}</p>
</div>
<div>
  <label class="label" for="{id}-definition">Service definition</label>
  <select id="{id}-definition" class="field" aria-describedby="{id}-definition-hint" bind:value={form.definition}>
    {#if hasDescriptors}<option value="saved">Uploaded definition</option>{/if}
    <option value="reflection">Server reflection</option>
    <option value="protos">.proto files</option>
    <option value="descriptors">Descriptor set</option>
  </select>
  <p id="{id}-definition-hint" class="hint">{HINTS[form.definition]}</p>
  {#if form.definition === "protos"}
    <input class="mt-2 text-xs" type="file" accept=".proto" multiple aria-label="Choose .proto files" onchange={addProtos} />
    {#if form.protos.length > 0}
      <ul class="mt-2 space-y-2">
        {#each form.protos as file, index (file.id)}
          <li class="flex items-center gap-2">
            <input class="field font-mono text-xs" aria-label="Path of file {index + 1}" autocomplete="off" spellcheck="false" bind:value={file.path} />
            <button type="button" class="btn btn-quiet btn-icon" aria-label="Remove {file.path}" onclick={() => (form.protos = form.protos.filter(({ id }) => id !== file.id))}><X class="size-4" aria-hidden="true" /></button>
          </li>
        {/each}
      </ul>
      <p class={repeated === undefined ? "hint" : "text-bad mt-1 text-xs"}>{repeated === undefined ? "For each file, enter the path that import statements use." : `Two files have the path ${repeated}. Change one path, or remove a file.`}</p>
    {/if}
  {:else if form.definition === "descriptors"}
    <input class="mt-2 text-xs" type="file" aria-label="Choose a descriptor set" onchange={readDescriptors} />
    {#if fileIssue}<p class="text-bad mt-1 text-xs">{fileIssue}</p>{:else if form.descriptors}<p class="hint">Selected file: {form.descriptors.name}</p>{/if}
  {/if}
</div>
