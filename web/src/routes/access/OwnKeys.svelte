<script lang="ts">
  // The keys and connected clients of the signed-in user.
  import Frame from "./Frame.svelte";
  import KeyList from "./KeyList.svelte";
</script>

<Frame title="My API keys and clients"><KeyList /></Frame>
