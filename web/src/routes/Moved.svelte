<script lang="ts">
  // Opens the new address of a page.
  import { untrack } from "svelte";
  import { replace, router } from "svelte-spa-router";

  let { to }: { to: string } = $props();

  void replace(untrack(() => (router.querystring ? `${to}${to.includes("?") ? "&" : "?"}${router.querystring}` : to)));
</script>
