<script lang="ts">
  import Dialog from "../../components/Dialog.svelte";
  import History from "./History.svelte";

  let { name, object, onclose }: { name: string; object: string; onclose: () => void } = $props();
</script>

<Dialog title="History of {name}" {onclose} wide><History {object} /></Dialog>
