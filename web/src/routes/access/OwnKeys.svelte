<script lang="ts">
  // The keys and connected clients of the signed-in user.
  import KeyList from "./KeyList.svelte";
</script>

<svelte:head><title>My API keys and clients · Troupe</title></svelte:head>
<div class="flex h-full min-h-0 flex-col">
  <header class="bg-surface px-4 py-3 md:px-6"><h1>My API keys and clients</h1></header>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
  <div class="border-line min-h-0 flex-1 overflow-y-auto border-t -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
    <div class="mx-auto max-w-[96rem] p-3 md:p-6"><KeyList /></div>
  </div>
</div>
