<script lang="ts">
  import { isLoopback } from "$lib/address";

  let { url, what }: { url: string; what: string } = $props();
</script>

{#if isLoopback(url)}
  <p class="bg-warn-soft text-warn rounded-lg px-3 py-2 text-xs leading-relaxed">
    The {what} works only on this machine. By default, a node listens on 127.0.0.1 only: for other machines, start it with <code class="font-mono">--listen ADDRESS:7500</code> and TLS, or behind a reverse proxy, and set <code class="font-mono">edge.public_url</code>.
  </p>
{/if}
