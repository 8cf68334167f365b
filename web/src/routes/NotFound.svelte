<script lang="ts">
  import { router } from "svelte-spa-router";
  import Empty from "../components/Empty.svelte";
</script>

<svelte:head><title>Not found · Troupe</title></svelte:head>
<h1 class="sr-only">Not found</h1>
<Empty title="There is no page at {router.location}">
  Go to the <a class="link" href="#/">start page</a>.
</Empty>
