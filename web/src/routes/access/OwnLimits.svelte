<script lang="ts">
  // The limits of the signed-in user.
  import PageFrame from "../../components/PageFrame.svelte";
  import LimitUsageList from "./LimitUsageList.svelte";
</script>

<svelte:head><title>My limits · Troupe</title></svelte:head>
<PageFrame title="My limits" layout="max-w-3xl"><div class="panel"><LimitUsageList /></div></PageFrame>
