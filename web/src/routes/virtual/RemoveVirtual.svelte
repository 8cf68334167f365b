<script lang="ts">
  import { path } from "$lib/api";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Managed from "../../components/Managed.svelte";

  let { name, onclose, onremoved }: { name: string; onclose: () => void; onremoved: () => void } = $props();
</script>

<ConfirmChange title="Remove {name}" action="Remove" typed={name} request={{ method: "DELETE", path: path`/virtual/${name}` }} isGuarded done="{name} removed" ondone={onremoved} {onclose}>
  <Managed table="virtual_servers" {name} warns />
  <p>Connected clients lose access immediately. The included servers do not change.</p>
</ConfirmChange>
