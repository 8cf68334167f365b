<script lang="ts">
  import CircleCheck from "@lucide/svelte/icons/circle-check";
  import OctagonX from "@lucide/svelte/icons/octagon-x";
  import X from "@lucide/svelte/icons/x";
  import { toasts } from "$lib/toasts.svelte";
  import WithCode from "./WithCode.svelte";
</script>

<div aria-live="polite" class="pointer-events-none fixed inset-x-3 top-3 z-50 flex flex-col items-end gap-2 sm:left-auto sm:right-4">
  {#each toasts.items as toast (toast.id)}
    <div class="panel animate-appear pointer-events-auto flex w-full max-w-sm items-start gap-3 p-3 text-sm shadow-float">
      {#if toast.tone === "ok"}
        <CircleCheck class="text-ok mt-0.5 size-4 shrink-0" aria-hidden="true" />
      {:else}
        <OctagonX class="text-bad mt-0.5 size-4 shrink-0" aria-hidden="true" />
      {/if}
      <p class="min-w-0 flex-1 break-words"><WithCode text={toast.text} />{#if toast.code}<span class="text-muted"> ({toast.code})</span>{/if}</p>
      <button type="button" class="btn btn-quiet btn-small btn-icon -m-1" aria-label="Dismiss" onclick={() => toasts.dismiss(toast.id)}>
        <X class="size-4" aria-hidden="true" />
      </button>
    </div>
  {/each}
</div>
