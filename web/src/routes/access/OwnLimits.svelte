<script lang="ts">
  // The limits of the signed-in user.
  import Frame from "./Frame.svelte";
  import LimitUsageList from "./LimitUsageList.svelte";
</script>

<Frame title="My limits"><div class="panel mx-auto max-w-3xl"><LimitUsageList /></div></Frame>
