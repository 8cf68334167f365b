<script lang="ts">
  import { path } from "$lib/api";
  import ConfirmChange from "../../components/ConfirmChange.svelte";
  import Managed from "../../components/Managed.svelte";

  let { name, onclose, onremoved }: { name: string; onclose: () => void; onremoved: () => void } = $props();
</script>

<ConfirmChange title="Remove {name}" action="Remove" typed={name} request={{ method: "DELETE", path: path`/servers/${name}` }} isGuarded done="{name} removed" ondone={onremoved} {onclose}>
  <Managed table="servers" {name} warns />
  <p>Running calls fail. Troupe deletes all versions of the server's settings, and the values of its variables and headers. Named secrets stay.</p>
</ConfirmChange>
