<script lang="ts">
  import { link, router } from "svelte-spa-router";
  import { session } from "$lib/session.svelte";
  import Empty from "../components/Empty.svelte";
</script>

<svelte:head><title>Not found · Troupe</title></svelte:head>
<h1 class="sr-only">Not found</h1>
<Empty title="There is no page at {router.location}">
  {#if session.may("operator")}
    Go to <a class="link" href="/chat" use:link>Chat</a>, <a class="link" href="/registry" use:link>Registry</a> or <a class="link" href="/console" use:link>Console</a>.
  {:else}
    Go to <a class="link" href="/chat" use:link>Chat</a> or <a class="link" href="/registry" use:link>Registry</a>.
  {/if}
</Empty>
