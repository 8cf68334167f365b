<script lang="ts">
  // Ctrl K.
  import { findPlaces, type Place } from "$lib/places";
  import { Resource } from "$lib/resource.svelte";
  import Dialog from "./Dialog.svelte";
  import Loaded from "./Loaded.svelte";

  let { onclose }: { onclose: () => void } = $props();

  const PAUSE_MS = 150;
  const id = $props.id();
  const found = new Resource<{ search: string; places: Place[] }>();
  let search = $state("");
  let chosen = $state(0);
  /** Enter may come before the results. */
  let isEntered = $state(false);
  const places = $derived(found.data?.places ?? []);

  $effect(() => {
    const typed = search;
    [chosen, isEntered] = [0, false];
    const timer = setTimeout(() => found.load(async (signal) => ({ search: typed, places: await findPlaces(typed.trim(), signal) })), typed ? PAUSE_MS : 0);
    return () => clearTimeout(timer);
  });
  $effect(() => {
    const option = document.getElementById(`${id}-${chosen}`);
    option?.scrollIntoView({ block: "nearest" });
    if (isEntered && found.data?.search === search) option?.click();
  });

  function keydown(event: KeyboardEvent) {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    isEntered = step === 0;
    chosen = Math.max(0, Math.min(places.length - 1, chosen + step));
  }
</script>

<Dialog title="Go to" {onclose}>
  <!-- svelte-ignore a11y_autofocus -->
  <input class="field" role="combobox" aria-label="Name" placeholder="Action, page, server, tool, user, node, trace ID, error code …" autocomplete="off" autofocus aria-expanded={places.length > 0} aria-controls={id} aria-activedescendant={places.length > 0 ? `${id}-${chosen}` : undefined} bind:value={search} onkeydown={keydown} />
  <div class="mt-2 h-80">
    <Loaded resource={found}>
      {#if places.length === 0}
        <p class="text-muted p-4 text-center text-sm" role="status">Nothing found</p>
      {:else}
        <div {id} role="listbox" aria-label="Results" class="max-h-full overflow-y-auto">
          {#each places as { kind, text, href }, index (index)}
            <a id="{id}-{index}" {href} role="option" tabindex="-1" aria-selected={index === chosen} class="aria-selected:bg-accent-soft hover:bg-raised flex items-center justify-between gap-3 rounded-lg px-3 py-2 text-sm" onclick={() => setTimeout(onclose)}>
              <span class="truncate">{text}</span> <span class="text-muted shrink-0 text-xs">{kind}</span>
            </a>
          {/each}
        </div>
      {/if}
    </Loaded>
  </div>
</Dialog>
