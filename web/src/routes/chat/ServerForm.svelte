<script lang="ts">
  // A server's request during a call: fields to fill in, or a page to open.
  import ExternalLink from "@lucide/svelte/icons/external-link";
  import { tick, untrack } from "svelte";
  import { isObject } from "$lib/mcp";
  import { fieldOf, initialValue, type Issue, issuesOf } from "$lib/schema/field";
  import { toasts } from "$lib/toasts.svelte";
  import type { CallForm, FormReply } from "$lib/types";
  import { visibleText } from "$lib/visible-text";
  import SchemaField from "../../components/SchemaField.svelte";

  let { form, onreply }: { form: CallForm; onreply: (reply: FormReply) => Promise<void> } = $props();

  const { schema, url } = untrack(() => form);
  /** A request without fields is a confirmation. */
  const field = isObject(schema) && Object.keys(schema.properties ?? {}).length > 0 ? fieldOf(schema) : null;
  const page = url != null && /^https?:\/\//i.test(url) && URL.canParse(url) ? new URL(url) : null;

  let value = $state.raw<unknown>(field ? initialValue(field, true) : {});
  let issues = $state.raw<Issue[]>([]);
  let sending = $state(false);
  let element: HTMLFormElement;

  async function reply(accepted: boolean, content?: FormReply["content"]) {
    if (sending) return;
    sending = true;
    try {
      await onreply({ form_id: form.id, accepted, content });
    } catch (error) {
      sending = false;
      toasts.failed("Reply not sent", error);
    }
  }

  async function accept(event: SubmitEvent) {
    event.preventDefault();
    issues = field ? issuesOf(field, value, true) : [];
    if (issues.length === 0) return reply(true, isObject(value) ? value : {});
    await tick();
    element.querySelector<HTMLElement>("[aria-invalid]")?.focus();
  }
</script>

<form bind:this={element} class="panel border-accent/50 space-y-3 p-4 text-sm" onsubmit={accept} novalidate>
  <p class="font-semibold break-words">The server {form.server} asks for your input</p>
  <p class="break-words whitespace-pre-wrap">{visibleText(form.message)}</p>
  {#if page}
    <p class="break-all">The page is on <strong>{page.host}</strong><span class="text-muted block font-mono text-xs">{page.href}</span></p>
  {:else if url != null}
    <p class="text-warn break-words">This address is not a web page, so it cannot be opened: {visibleText(url)}</p>
  {:else if field}
    <SchemaField {field} name="" required bind:value {issues} />
  {/if}
  <div class="flex flex-wrap gap-2">
    {#if page}
      <a href={page.href} target="_blank" rel="noreferrer" class="btn btn-primary" onclick={() => reply(true)}>Accept and open page<ExternalLink class="size-4" aria-hidden="true" /></a>
    {:else if url == null}
      <button type="submit" class="btn btn-primary" disabled={sending}>Accept</button>
    {/if}
    <button type="button" class="btn" disabled={sending} onclick={() => reply(false)}>Decline</button>
  </div>
</form>
