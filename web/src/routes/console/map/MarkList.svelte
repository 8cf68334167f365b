<script lang="ts" module>
  import type { Mark, Selection } from "$lib/console/map/model";

  /** What all lists of one map share. */
  export type ListSettings = { callsMax: number; isCompact: boolean; selected?: string; isUrgent: (mark: Mark) => boolean; onpoint: (selection: Selection | null) => void };
</script>

<script lang="ts">
  // The servers of one place. Beyond `limit`, the quiet and healthy ones are dots until they are asked for.
  import { namedMarks } from "$lib/console/map/model";
  import { receive, send } from "$lib/console/map/travel";
  import { TONES, toneOf } from "$lib/tone";
  import ServerMark from "./ServerMark.svelte";

  let { marks, list, limit }: { marks: Mark[]; list: ListSettings; limit: number } = $props();

  const DOTS_MAX = 60;
  let showsAll = $state(false);
  const named = $derived(showsAll ? marks : namedMarks(marks, limit, list.isUrgent));
  const others = $derived(marks.filter((mark) => !named.includes(mark)));
</script>

<div class="flex w-full flex-col items-center gap-2">
  <ul class={["flex w-full flex-wrap content-start justify-center", list.isCompact ? "min-h-6 gap-1" : "gap-x-2 gap-y-3 md:min-h-12"]}>
    {#each named as mark (mark.key)}
      <li class="relative z-20 max-w-full" data-anchor="mark {mark.key}" in:receive={{ key: mark.key }} out:send={{ key: mark.key }}><ServerMark {mark} {list} /></li>
    {/each}
  </ul>
  {#if marks.length > limit}
    <button type="button" class="text-muted hover:text-accent bg-surface text-2xs relative z-20 flex min-h-6 flex-wrap items-center justify-center gap-0.75 rounded-md px-1" aria-expanded={showsAll} data-anchor="more {marks[0]?.node}" onclick={() => (showsAll = !showsAll)}>
      {#each others.slice(0, DOTS_MAX) as { key, status, calls } (key)}<span class="size-1.5 rounded-full" style:background={TONES[status !== "online" ? toneOf(status) : calls > 0 ? "ok" : "idle"].fill}></span>{/each}
      <span class="ml-1">{showsAll ? "Show fewer" : `${others.length} more`}</span>
    </button>
  {/if}
</div>
