<script lang="ts">
  // Creates or changes a virtual server.
  import ArrowLeft from "@lucide/svelte/icons/arrow-left";
  import Layers from "@lucide/svelte/icons/layers";
  import { tick, untrack } from "svelte";
  import { push } from "svelte-spa-router";
  import { path, wasAborted } from "$lib/api";
  import { writeDefinition } from "$lib/changes/write";
  import { plural } from "$lib/format";
  import { toasts } from "$lib/toasts.svelte";
  import type { VirtualDetail, VirtualKind } from "$lib/types";
  import { virtualServers } from "$lib/virtual/api";
  import { chosen, definitionOf, type Draft, type DraftItem, draftOf, emptyDraft, issuesOfDraft, keyOfItem, moved } from "$lib/virtual/draft";
  import { type Pick, serversThatAnswer, thingsOf } from "$lib/virtual/picks";
  import Empty from "../../components/Empty.svelte";
  import Loading from "../../components/Loading.svelte";
  import Managed from "../../components/Managed.svelte";
  import Problem from "../../components/Problem.svelte";
  import ItemEditor from "./ItemEditor.svelte";
  import Picker from "./Picker.svelte";

  let { name }: { name: string | null } = $props();

  const id = $props.id();
  const back = $derived(name === null ? "/registry/virtual" : `/registry/virtual/${encodeURIComponent(name)}`);

  let draft = $state.raw<Draft | null>(untrack(() => (name === null ? emptyDraft() : null)));
  let loaded: VirtualDetail | null = null;
  let error = $state.raw<Error | null>(null);
  let saving = $state(false);
  let open = $state<number | null>(null);
  let said = $state("");
  /** Whether the person has tried to save. Before, only open items show their problems. */
  let tried = $state(false);
  let form: HTMLFormElement | undefined = $state();

  const issues = $derived(draft ? issuesOfDraft(draft) : []);
  const nameIssue = $derived(tried || draft?.name !== "" ? issues.find((issue) => issue.at === "name") : undefined);
  const itemsIssue = $derived(tried ? issues.find((issue) => issue.at === "items") : undefined);

  void begin();

  async function begin() {
    if (name === null) return;
    error = null;
    try {
      loaded = await virtualServers.detail(name);
      draft = draftOf(name, loaded.definition);
      await learn(draft.items);
    } catch (reason) {
      error = reason as Error;
    }
  }

  /** Loads the definitions of the chosen items from the servers that respond. */
  async function learn(items: DraftItem[]) {
    const up = await serversThatAnswer();
    const wanted = new Set(items.filter((item) => up(item.server)).map((item) => `${item.kind}\n${item.server}`));
    await Promise.all(
      [...wanted].map(async (what) => {
        const [kind, server] = what.split("\n") as [VirtualKind, string];
        const things = await thingsOf(server, kind, {}).catch(() => []);
        const known = new Map(things.map((thing) => [thing.name, thing.own]));
        if (!draft) return;
        draft = { ...draft, items: draft.items.map((item) => (item.kind === kind && item.server === server ? { ...item, own: known.get(item.name) ?? null } : item)) };
      }),
    );
  }

  function change(part: Partial<Draft>) {
    if (draft) draft = { ...draft, ...part };
    error = null;
  }
  function add(pick: Pick) {
    if (!draft) return;
    const item = chosen(draft, pick.kind, pick.server, pick.name, pick.own);
    change({ items: [...draft.items, item] });
    said = `${pick.name} of ${pick.server} added; ${plural(draft.items.length, "item")} in total`;
  }
  function changeItem(next: DraftItem) {
    if (draft) change({ items: draft.items.map((item) => (item.id === next.id ? next : item)) });
  }
  function remove(item: DraftItem) {
    if (!draft) return;
    change({ items: draft.items.filter((other) => other.id !== item.id) });
    said = `${item.name} removed`;
  }

  async function save(event: SubmitEvent) {
    event.preventDefault();
    if (!draft || saving) return;
    tried = true;
    const [first] = issues;
    if (first) {
      if (first.item !== null) open = first.item;
      await tick();
      const wrong = form?.querySelector<HTMLElement>("[aria-invalid=true]");
      wrong?.focus();
      said = `Not saved: ${plural(issues.length, "problem")} to fix`;
      return;
    }
    saving = true;
    error = null;
    try {
      const saved = draft.name;
      const kept = await writeDefinition({
        subject: `virtual server ${saved}`,
        path: path`/virtual/${saved}`,
        fieldsOf: ({ definition }: VirtualDetail) => definitionOf(draftOf(saved, definition)),
        loaded,
        edited: definitionOf(draft),
        // The value of a fixed argument is one value, also if it is a list.
        rules: { keyOf: keyOfItem, isWhole: ([, , field, argument]) => field === "fixed" && argument !== undefined },
      });
      toasts.ok(kept?.warnings.length ? `${saved} saved, with ${plural(kept.warnings.length, "warning")}` : `${saved} saved`);
      await push(`/registry/virtual/${encodeURIComponent(saved)}`);
    } catch (reason) {
      if (!wasAborted(reason)) error = reason as Error;
    } finally {
      saving = false;
    }
  }
</script>

<svelte:head><title>{name === null ? "Add virtual server" : `Edit ${name}`} · Registry · Troupe</title></svelte:head>
<div class="flex h-full min-h-0 flex-col">
  <header class="bg-surface border-line border-b px-4 py-3 md:px-6">
    <a href="#{back}" class="text-muted hover:text-ink inline-flex items-center gap-1 text-xs font-medium"><ArrowLeft class="size-3.5" aria-hidden="true" />{name === null ? "Virtual servers" : name}</a>
    <div class="mt-1 flex flex-wrap items-center gap-x-3 gap-y-2">
      <h1 class="min-w-0 truncate">{name === null ? "Add virtual server" : `Edit ${name}`}</h1>
      <div class="ml-auto flex items-center gap-2">
        {#if tried && issues.length > 0}<span class="text-bad text-xs">{plural(issues.length, "problem")} to fix</span>{/if}
        <a class="btn btn-small h-8" href="#{back}">Cancel</a>
        <button type="submit" form="{id}-form" class="btn btn-small btn-primary h-8" disabled={saving || !draft}>{saving ? "Saving …" : "Save"}</button>
      </div>
    </div>
  </header>
  <p class="sr-only" aria-live="polite">{said}</p>
  {#if error}<div class="px-3 pt-3 md:px-6"><Problem {error} what={draft ? "Virtual server not saved" : "The virtual server could not be loaded"} again={draft ? undefined : begin} /></div>{/if}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
  <div class="min-h-0 flex-1 overflow-y-auto -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
    <div class="mx-auto max-w-[96rem] space-y-4 p-3 md:p-6">
      {#if draft}
        <div class="grid grid-cols-1 items-start gap-4 xl:grid-cols-[minmax(0,3fr)_minmax(24rem,2fr)]">
          <form id="{id}-form" bind:this={form} class="min-w-0 space-y-4" onsubmit={save} novalidate>
            <Managed table="virtual_servers" {name} warns />
            <section class="panel">
              <div class="panel-head"><h2>Name and description</h2></div>
              <div class="grid gap-4 p-4 sm:grid-cols-2">
                <div>
                  <label class="label" for="{id}-name">Name</label>
                  <input id="{id}-name" class="field" autocomplete="off" spellcheck="false" placeholder="desk" readonly={name !== null} aria-invalid={nameIssue ? true : undefined} aria-describedby="{id}-name-hint" value={draft.name} oninput={(event) => change({ name: event.currentTarget.value })} />
                  <p id="{id}-name-hint" class={nameIssue ? "text-bad mt-1 text-xs" : "hint"}>{nameIssue?.text ?? `Clients connect to /mcp/virtual/${draft.name || "NAME"}.`}</p>
                </div>
                <div>
                  <label class="label" for="{id}-title">Title</label>
                  <input id="{id}-title" class="field" autocomplete="off" maxlength="200" placeholder="Help desk" value={draft.title} oninput={(event) => change({ title: event.currentTarget.value })} />
                </div>
                <div class="sm:col-span-2">
                  <label class="label" for="{id}-description">Description</label>
                  <input id="{id}-description" class="field" autocomplete="off" placeholder="Tools for the help desk" value={draft.description} oninput={(event) => change({ description: event.currentTarget.value })} />
                </div>
                <div class="sm:col-span-2">
                  <label class="label" for="{id}-instructions">Instructions for models</label>
                  <textarea id="{id}-instructions" class="field" rows="2" placeholder="default: the description" aria-describedby="{id}-instructions-hint" value={draft.instructions} oninput={(event) => change({ instructions: event.currentTarget.value })}></textarea>
                  <p id="{id}-instructions-hint" class="hint">Clients receive this text when they connect, and pass it to their models.</p>
                </div>
              </div>
            </section>
            <section class="panel" aria-labelledby="{id}-offers">
              <div class="panel-head">
                <h2 id="{id}-offers">Tools, resources and prompts</h2>
                <span class="text-muted text-xs tabular-nums">{draft.items.length}</span>
              </div>
              {#if draft.items.length === 0}
                <Empty title="Nothing added yet" icon={Layers}><span class={itemsIssue ? "text-bad" : ""}>Add the tools, resources and prompts that clients of this virtual server can use.</span></Empty>
              {:else}
                <ol class="divide-line divide-y">
                  {#each draft.items as item, index (item.id)}
                    <li>
                      <ItemEditor
                        {item}
                        open={open === item.id}
                        issues={issues.filter((issue) => issue.item === item.id)}
                        first={index === 0}
                        last={index === draft.items.length - 1}
                        ontoggle={() => (open = open === item.id ? null : item.id)}
                        onchange={changeItem}
                        onmove={(by) => draft && change({ items: moved(draft.items, index, by) })}
                        onremove={() => remove(item)}
                      />
                    </li>
                  {/each}
                </ol>
              {/if}
            </section>
          </form>
          <Picker items={draft.items} onpick={add} />
        </div>
      {:else if !error}
        <Loading label="Loading {name}" />
      {/if}
    </div>
  </div>
</div>
