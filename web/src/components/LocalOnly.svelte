<script lang="ts">
  import { isLoopback } from "$lib/address";
  import { manualHref } from "$lib/manual/addresses";

  let { url, what }: { url: string; what: string } = $props();
</script>

{#if isLoopback(url)}
  <p class="bg-warn-soft text-warn rounded-lg px-3 py-2 text-xs leading-relaxed">
    The {what} works only on this machine. An operator can <a class="link underline" href={manualHref("production", "encrypt-the-port")}>open the node to other machines</a>.
  </p>
{/if}
