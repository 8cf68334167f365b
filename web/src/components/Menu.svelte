<script lang="ts">
  // A button that opens a small panel above everything else. The browser's popover closes it on Escape and on a click
  // elsewhere; we place it beside the button, inside the window.
  import type { Snippet } from "svelte";

  let {
    label,
    trigger,
    children,
    triggerClass = "btn btn-quiet btn-icon",
    place = "below",
  }: {
    /** The button's accessible name; where the trigger has text, the name has to hold it. */
    label: string;
    trigger: Snippet;
    children: Snippet<[close: () => void]>;
    triggerClass?: string;
    place?: "below" | "beside";
  } = $props();

  const GAP_PX = 6;
  const EDGE_PX = 8;
  const id = $props.id();
  let open = $state(false);
  let button: HTMLButtonElement;
  let panel: HTMLDivElement;

  function toggled(event: ToggleEvent) {
    open = event.newState === "open";
    if (open) requestAnimationFrame(moveIntoPlace);
  }

  function moveIntoPlace() {
    const at = button.getBoundingClientRect();
    const { width, height } = panel.getBoundingClientRect();
    const beside = place === "beside" && at.right + GAP_PX + width < innerWidth;
    const left = beside ? at.right + GAP_PX : at.right - width;
    const below = at.bottom + GAP_PX;
    const top = beside ? at.bottom - height : below + height < innerHeight ? below : at.top - GAP_PX - height;
    panel.style.left = `${Math.max(EDGE_PX, Math.min(left, innerWidth - width - EDGE_PX))}px`;
    panel.style.top = `${Math.max(EDGE_PX, top)}px`;
  }

  function close() {
    panel.hidePopover();
  }

  /** Arrow keys move among the items, as in every menu; fields inside keep their keys. */
  function keydown(event: KeyboardEvent) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step === undefined || (event.target instanceof Element && event.target.matches("input, select"))) return;
    const items = [...panel.querySelectorAll<HTMLElement>("button:not(:disabled), a[href]")];
    if (items.length === 0) return;
    event.preventDefault();
    const at = items.indexOf(document.activeElement as HTMLElement);
    items.at(at < 0 ? (step > 0 ? 0 : -1) : (at + step) % items.length)?.focus();
  }

  function leftByKeyboard(event: FocusEvent) {
    if (event.relatedTarget instanceof Node && !panel.contains(event.relatedTarget) && event.relatedTarget !== button) close();
  }
</script>

<svelte:window onresize={() => open && moveIntoPlace()} onscrollcapture={(event) => open && event.target instanceof Node && event.target.contains(button) && close()} />
<button bind:this={button} type="button" class={triggerClass} aria-label={label} title={label} aria-expanded={open} popovertarget={id} onkeydown={(event) => open && keydown(event)}>
  {@render trigger()}
</button>
<!-- svelte-ignore a11y_no_noninteractive_element_interactions (the keys are those of its items) -->
<div bind:this={panel} {id} popover="auto" role="group" aria-label={label} class="panel fixed inset-auto m-0 min-w-48 p-1 open:grid text-left text-inherit shadow-float" ontoggle={toggled} onfocusout={leftByKeyboard} onkeydown={keydown}>
  {#if open}{@render children(close)}{/if}
</div>
