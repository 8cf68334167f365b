<script lang="ts">
  // The keys and connected clients of the signed-in user.
  import PageFrame from "../../components/PageFrame.svelte";
  import KeyList from "./KeyList.svelte";
</script>

<svelte:head><title>My API keys and clients · Troupe</title></svelte:head>
<PageFrame title="My API keys and clients"><KeyList /></PageFrame>
