<script lang="ts">
  // Sets the value of the named secret, or adds a new one.
  import { registry } from "$lib/registry";
  import { toasts } from "$lib/toasts.svelte";
  import FormDialog from "../../components/FormDialog.svelte";

  let { title, name, onclose, onsaved }: { title: string; name?: string; onclose: () => void; onsaved: () => void } = $props();

  const id = $props.id();
  let newName = $state("");
  let value = $state("");

  async function save() {
    const saved = await registry.setSecret(name ?? newName, value, !name);
    const restarting = saved.restarted?.length ? `. Servers that restart with the new value: ${saved.restarted.join(", ")}` : "";
    toasts.ok(`${saved.name} saved${restarting}`);
    onsaved();
    onclose();
  }
</script>

<FormDialog {title} {onclose} action="Save" disabled={value === ""} onsubmit={save}>
  {#if !name}
    <div>
      <label class="label" for="{id}-name">Name</label>
      <input id="{id}-name" class="field font-mono" required pattern="[A-Za-z0-9][A-Za-z0-9._\/\-]*" title="Letters, digits and . _ / - (begin with a letter or digit)" maxlength="200" placeholder="github-token" autocomplete="off" spellcheck="false" bind:value={newName} />
    </div>
  {/if}
  <div>
    <label class="label" for="{id}-value">Value</label>
    <input id="{id}-value" class="field font-mono" type="password" required autocomplete="new-password" bind:value />
    <p class="hint">Troupe stores the value encrypted. The browser does not keep the value.</p>
  </div>
</FormDialog>
