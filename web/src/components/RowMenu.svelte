<script lang="ts">
  // The actions of a table's row, by their text; `false` leaves one out. The destructive one is red.
  import EllipsisVertical from "@lucide/svelte/icons/ellipsis-vertical";
  import Menu from "./Menu.svelte";

  let { name, actions, destructive = "Remove" }: { name: string; actions: Record<string, (() => unknown) | false>; destructive?: string } = $props();
</script>

<Menu label="Actions for {name}" triggerClass="btn btn-quiet btn-small btn-icon">
  {#snippet trigger()}<EllipsisVertical class="size-4" aria-hidden="true" />{/snippet}
  {#snippet children(close)}
    {#each Object.entries(actions) as [text, action] (text)}
      {#if action}<button type="button" class={["btn btn-quiet w-full justify-start", text === destructive && "text-bad"]} onclick={() => (close(), action())}>{text}</button>{/if}
    {/each}
  {/snippet}
</Menu>
