<script lang="ts">
  import { untrack } from "svelte";
  import { path } from "$lib/api";
  import { write } from "$lib/changes/write";
  import { SERVER_NAME, SERVER_NAME_RULE } from "$lib/import/name";
  import { toasts } from "$lib/toasts.svelte";
  import type { RenameServer } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";

  let { name, onclose, onrenamed }: { name: string; onclose: () => void; onrenamed: (name: string) => void } = $props();

  const id = $props.id();
  const before = untrack(() => name);
  let entered = $state(before);
  const newName = $derived(entered.trim());
  const isValid = $derived(SERVER_NAME.test(newName));

  async function rename() {
    const [body, done, close] = [{ name: newName } satisfies RenameServer, onrenamed, onclose];
    await write({ subject: `server ${before}`, action: "Rename", request: { method: "POST", path: path`/servers/${before}/rename`, body } });
    toasts.ok(`${before} renamed to ${body.name}`);
    close();
    done(body.name);
  }
</script>

<FormDialog title="Rename {before}" action="Rename" disabled={!isValid || newName === before} onsubmit={rename} {onclose}>
  <div>
    <label class="label" for="{id}-name">New name</label>
    <input id="{id}-name" class="field" autocomplete="off" spellcheck="false" aria-invalid={isValid ? undefined : true} aria-describedby="{id}-hint" bind:value={entered} />
    <p id="{id}-hint" class={isValid ? "hint" : "text-bad mt-1 text-xs"}>{isValid ? `Tool names then start with this name, such as ${newName}__tool.` : SERVER_NAME_RULE}</p>
  </div>
  <p class="text-sm">The server keeps its secrets, accounts and files. Rules, limits and keys get the new name. Clients that use the server's own address or its tool names need the new name.</p>
</FormDialog>
