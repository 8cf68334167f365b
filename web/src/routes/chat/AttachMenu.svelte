<script lang="ts">
  // Attachments for a question, and the text that Troupe reads on the screen.
  import Eye from "@lucide/svelte/icons/eye";
  import Monitor from "@lucide/svelte/icons/monitor";
  import Paperclip from "@lucide/svelte/icons/paperclip";
  import Plus from "@lucide/svelte/icons/plus";
  import { ACCEPTED } from "$lib/documents/api";
  import type { Attachments } from "$lib/documents/attachments.svelte";
  import { canShareScreen, type ScreenShot, takeScreenShot } from "$lib/screen";
  import { toasts } from "$lib/toasts.svelte";
  import Menu from "../../components/Menu.svelte";
  import ScreenNow from "./ScreenNow.svelte";
  import ScreenPreview from "./ScreenPreview.svelte";

  let { attachments }: { attachments: Attachments } = $props();
  let picker: HTMLInputElement;
  let shot = $state.raw<ScreenShot | null>(null);
  let seeing = $state(false);

  function picked() {
    attachments.add(picker.files ?? []);
    picker.value = ""; // so that the same file can be picked again
  }

  async function showScreen() {
    try {
      shot = (await takeScreenShot()) ?? shot;
    } catch (error) {
      toasts.failed("Could not capture the screen", error);
    }
  }
</script>

<input bind:this={picker} type="file" multiple accept={ACCEPTED} class="hidden" tabindex="-1" aria-hidden="true" onchange={picked} />
<Menu label="Attach" triggerClass="btn btn-quiet btn-icon rounded-xl">
  {#snippet trigger()}<Plus class="size-4" aria-hidden="true" />{/snippet}
  {#snippet children(close)}
    <button
      type="button"
      class="btn btn-quiet h-auto w-full justify-start py-2"
      onclick={() => {
        close();
        picker.click();
      }}
    >
      <Paperclip class="size-4" aria-hidden="true" />
      <span class="text-left">Add files<span class="text-muted block text-xs font-normal">PDF, Office, text, Markdown, HTML, email, images</span></span>
    </button>
    {#if canShareScreen()}
      <button
        type="button"
        class="btn btn-quiet h-auto w-full justify-start py-2"
        onclick={() => {
          close();
          showScreen();
        }}
      >
        <Monitor class="size-4" aria-hidden="true" />
        <span class="text-left">Take a screenshot<span class="text-muted block text-xs font-normal">You can check the screenshot before you send it</span></span>
      </button>
    {/if}
    <button
      type="button"
      class="btn btn-quiet h-auto w-full justify-start py-2"
      onclick={() => {
        close();
        seeing = true;
      }}
    >
      <Eye class="size-4" aria-hidden="true" />
      <span class="text-left">View screen text<span class="text-muted block text-xs font-normal">The text that Troupe reads on your screen</span></span>
    </button>
  {/snippet}
</Menu>
{#if seeing}<ScreenNow onclose={() => (seeing = false)} />{/if}
{#if shot}
  {const taken = $derived(shot)}
  <ScreenPreview
    shot={taken}
    onuse={() => {
      attachments.setScreen(taken);
      shot = null;
    }}
    onagain={showScreen}
    onclose={() => (shot = null)}
  />
{/if}
