<script lang="ts">
  // Views of a page, chosen by a parameter of the address. The empty value is the default.
  import { param, withParams } from "$lib/query";

  let { name, label, texts }: { name: string; label: string; texts: Record<string, string> } = $props();
</script>

<nav aria-label={label} class="bg-raised border-line flex w-fit flex-wrap rounded-lg border p-0.5">
  {#each Object.entries(texts) as [value, text] (value)}
    <a href="#{withParams({ [name]: value })}" aria-current={param(name) === value ? "true" : undefined} class="text-muted aria-[current]:bg-surface aria-[current]:text-ink rounded-md px-2.5 py-1.5 text-xs font-medium aria-[current]:shadow-sm">{text}</a>
  {/each}
</nav>
