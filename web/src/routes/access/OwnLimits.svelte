<script lang="ts">
  // The limits of the signed-in user.
  import LimitUsageList from "./LimitUsageList.svelte";
</script>

<svelte:head><title>My limits · Troupe</title></svelte:head>
<div class="flex h-full min-h-0 flex-col">
  <header class="bg-surface px-4 py-3 md:px-6"><h1>My limits</h1></header>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
  <div class="border-line min-h-0 flex-1 overflow-y-auto border-t -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
    <div class="mx-auto max-w-3xl p-3 md:p-6"><div class="panel"><LimitUsageList /></div></div>
  </div>
</div>
