<script lang="ts">
  import { path, post } from "$lib/api";
  import { toasts } from "$lib/toasts.svelte";
  import Confirm from "../../components/Confirm.svelte";

  let { name, onclose }: { name: string; onclose: () => void } = $props();

  async function restart() {
    await post(path`/servers/${name}/restart`);
    toasts.ok(`${name} is restarting`);
  }
</script>

<Confirm title="Restart {name}" action="Restart" onconfirm={restart} {onclose}>
  <p>Troupe replaces the processes and connections of the server. What the server keeps only in memory is lost.</p>
</Confirm>
