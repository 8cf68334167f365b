<script lang="ts">
  // Something that the chat lacks, with the controls by which an administrator adds it.
  import type { Component, Snippet } from "svelte";

  let { title, icon: Icon, description, children }: { title: string; icon: Component<{ class?: string }>; description: Snippet; children: Snippet } = $props();

  const id = $props.id();
  let section: HTMLElement;
  let isHighlighted = $state(false);

  /** Marks the step, and moves the focus to its button. */
  export function highlight() {
    isHighlighted = true;
    section.scrollIntoView({ block: "nearest" });
    section.querySelector("button")?.focus();
  }
</script>

<section bind:this={section} class={["flex items-start gap-3 p-4 transition-colors first:rounded-t-xl last:rounded-b-xl", isHighlighted && "bg-accent-soft outline-accent outline-2"]} aria-labelledby={id}>
  <span class="bg-accent-soft text-accent grid size-9 shrink-0 place-items-center rounded-lg" aria-hidden="true"><Icon class="size-4.5" /></span>
  <div class="flex min-w-0 flex-1 flex-wrap items-center gap-x-4 gap-y-3">
    <div class="min-w-0 flex-1 basis-64">
      <h2 {id}>{title}</h2>
      <p class="text-muted mt-0.5 text-sm break-words">{@render description()}</p>
    </div>
    {@render children()}
  </div>
</section>
