<script lang="ts">
  import SearchIcon from "@lucide/svelte/icons/search";

  let { value = $bindable(""), label, class: className = "" }: { value?: string; label: string; class?: string } = $props();
</script>

<div class="relative {className}">
  <SearchIcon class="text-faint pointer-events-none absolute top-2.5 left-2.5 size-4" aria-hidden="true" />
  <input type="search" dir="auto" class="field pl-8" aria-label={label} placeholder={label} autocomplete="off" spellcheck="false" bind:value />
</div>
