<script lang="ts">
  // One item of a virtual server: a line that opens its settings.
  import ArrowDown from "@lucide/svelte/icons/arrow-down";
  import ArrowUp from "@lucide/svelte/icons/arrow-up";
  import ChevronRight from "@lucide/svelte/icons/chevron-right";
  import X from "@lucide/svelte/icons/x";
  import { type Argument, argumentsOf, type ArgumentUse, type DraftIssue, type DraftItem, exposedName, KINDS, usedAs } from "$lib/virtual/draft";
  import SchemaField from "../../components/SchemaField.svelte";

  let {
    item,
    open,
    issues,
    first,
    last,
    ontoggle,
    onchange,
    onmove,
    onremove,
  }: {
    item: DraftItem;
    open: boolean;
    issues: DraftIssue[];
    first: boolean;
    last: boolean;
    ontoggle: () => void;
    onchange: (item: DraftItem) => void;
    onmove: (by: number) => void;
    onremove: () => void;
  } = $props();

  const USES: { value: ArgumentUse; text: string }[] = [
    { value: "open", text: "Set by clients" },
    { value: "fixed", text: "Fixed value" },
    { value: "hidden", text: "Hidden and never sent" },
  ];

  const id = $props.id();
  const shown = $derived(exposedName(item));
  const hasArguments = $derived(item.kind === "tool" || item.kind === "prompt");
  const rows = $derived(argumentsOf(item));
  const changed = $derived(rows.filter((row) => row.use !== "open").length);
  const fieldIssues = $derived(issues.map((issue) => ({ path: issue.at, text: issue.text })));
  const issueAt = (at: string) => issues.find((issue) => issue.at === at)?.text;
  const asIssue = $derived(issueAt("as"));
  const timeoutIssue = $derived(issueAt("timeout"));
  let another = $state("");

  function set(argument: string, use: ArgumentUse, value: unknown) {
    onchange({ ...item, settings: { ...item.settings, [argument]: { use, value } } });
  }
  function use(row: Argument, next: ArgumentUse) {
    const setting = usedAs(row, next);
    set(row.name, setting.use, setting.value);
  }
  function addOnEnter(event: KeyboardEvent) {
    if (event.key !== "Enter") return;
    event.preventDefault();
    addArgument();
  }
  function addArgument() {
    const name = another.trim();
    if (name !== "") set(name, "hidden", undefined);
    another = "";
  }
</script>

<div class={issues.length > 0 ? "bg-bad-soft/40" : ""}>
  <div class="flex items-center gap-1 px-2 py-1.5">
    <button type="button" class="hover:bg-raised flex min-w-0 flex-1 items-center gap-2 rounded-lg px-2 py-1.5 text-left" aria-expanded={open} aria-controls="{id}-more" onclick={ontoggle}>
      <ChevronRight class={["text-muted size-4 shrink-0 transition-transform", open && "rotate-90"]} aria-hidden="true" />
      <span class="min-w-0 flex-1">
        <span class="block truncate text-sm font-medium">{shown}</span>
        <span class="text-muted block truncate text-xs">{item.isEverything ? "everything" : KINDS[item.kind].one} of {item.server}{shown === item.name ? "" : `, originally ${item.name}`}</span>
      </span>
      {#if issues.length > 0}<span class="text-bad text-xs whitespace-nowrap">has errors</span>
      {:else if changed > 0}<span class="chip hidden sm:inline-flex">{changed} of {rows.length} arguments fixed or hidden</span>{/if}
    </button>
    <button type="button" class="btn btn-quiet btn-small btn-icon" aria-label="Move {shown} up" disabled={first} onclick={() => onmove(-1)}><ArrowUp class="size-4" aria-hidden="true" /></button>
    <button type="button" class="btn btn-quiet btn-small btn-icon" aria-label="Move {shown} down" disabled={last} onclick={() => onmove(1)}><ArrowDown class="size-4" aria-hidden="true" /></button>
    <button type="button" class="btn btn-quiet btn-small btn-icon" aria-label="Remove {shown}" onclick={onremove}><X class="size-4" aria-hidden="true" /></button>
  </div>
  <div id="{id}-more" hidden={!open}>
    {#if open}
      <div class="space-y-4 px-4 pt-1 pb-5 sm:pl-10">
        {#if !item.own}<p class="text-warn text-xs">{item.server} does not respond or has no such {KINDS[item.kind].one}, so these settings cannot be checked.</p>{/if}
        <div class="grid gap-4 sm:grid-cols-2">
          {#if item.kind !== "resource_template"}
            <div>
              <label class="label" for="{id}-as">{item.kind === "resource" ? "URI for clients" : "Name for clients"}</label>
              <input id="{id}-as" class="field font-mono text-xs" autocomplete="off" spellcheck="false" placeholder={item.name} aria-invalid={asIssue ? true : undefined} aria-describedby={asIssue ? `${id}-as-issue` : undefined} value={item.as} oninput={(event) => onchange({ ...item, as: event.currentTarget.value })} />
              {#if asIssue}<p id="{id}-as-issue" class="text-bad mt-1 text-xs">{asIssue}</p>{/if}
            </div>
          {/if}
          <div>
            <label class="label" for="{id}-title">Title</label>
            <input id="{id}-title" class="field" autocomplete="off" maxlength="200" placeholder={item.own?.title ?? item.name} value={item.title} oninput={(event) => onchange({ ...item, title: event.currentTarget.value })} />
          </div>
          <div class="sm:col-span-2">
            <label class="label" for="{id}-description">Description for models</label>
            <textarea id="{id}-description" class="field" rows="3" placeholder={item.own?.description} value={item.description} oninput={(event) => onchange({ ...item, description: event.currentTarget.value })}></textarea>
          </div>
          <div>
            <label class="label" for="{id}-timeout">Call timeout (ms)</label>
            <input id="{id}-timeout" class="field tabular-nums" inputmode="numeric" autocomplete="off" placeholder="default: timeout of the server" aria-invalid={timeoutIssue ? true : undefined} aria-describedby={timeoutIssue ? `${id}-timeout-issue` : undefined} value={item.timeout} oninput={(event) => onchange({ ...item, timeout: event.currentTarget.value })} />
            {#if timeoutIssue}<p id="{id}-timeout-issue" class="text-bad mt-1 text-xs">{timeoutIssue}</p>{/if}
          </div>
        </div>
        {#if hasArguments}
          <fieldset>
            <legend class="label">Arguments</legend>
            {#if rows.length === 0}<p class="text-muted text-sm">{item.own ? "No arguments" : "Arguments unknown: the server does not respond"}</p>{/if}
            <ul class="border-line divide-line divide-y rounded-lg border empty:hidden">
              {#each rows as row (row.name)}
                {const wrong = $derived(row.use === "hidden" ? issueAt(`/${row.name}`) : undefined)}
                <li class="space-y-3 p-3">
                  <div class="flex flex-wrap items-center gap-x-3 gap-y-2">
                    <span class="min-w-0 flex-1 basis-40">
                      <code class="font-mono text-xs font-semibold break-all">{row.name}</code>{#if row.required}<span class="text-muted ml-2 text-xs">required</span>{/if}
                      {#if !row.known && item.own}<span class="text-warn ml-2 text-xs">unknown to the server</span>{/if}
                      {#if row.field.description}<span class="text-muted line-clamp-2 block text-xs">{row.field.description}</span>{/if}
                    </span>
                    <select class="field w-full sm:w-48" aria-label="Source of {row.name}" aria-invalid={wrong ? true : undefined} aria-describedby={wrong ? `${id}-${row.name}-issue` : undefined} value={row.use} onchange={(event) => use(row, event.currentTarget.value as ArgumentUse)}>
                      {#each USES as choice (choice.value)}<option value={choice.value}>{choice.text}</option>{/each}
                    </select>
                  </div>
                  {#if wrong}<p id="{id}-{row.name}-issue" class="text-bad text-xs">{wrong}</p>{/if}
                  {#if row.use === "fixed"}
                    <SchemaField field={{ ...row.field, title: "Value", description: null }} name="Value" required path="/{row.name}" issues={fieldIssues} bind:value={() => row.value, (value) => set(row.name, "fixed", value)} />
                  {/if}
                </li>
              {/each}
            </ul>
            {#if !item.own}
              <div class="mt-2 flex gap-2">
                <input class="field w-56 font-mono text-xs" aria-label="Name of another argument" placeholder="argument" autocomplete="off" spellcheck="false" bind:value={another} onkeydown={addOnEnter} />
                <button type="button" class="btn" disabled={another.trim() === ""} onclick={addArgument}>Add argument</button>
              </div>
            {/if}
            <p class="hint">Clients do not see fixed and hidden arguments. Do not put credentials into fixed values.</p>
          </fieldset>
        {/if}
      </div>
    {/if}
  </div>
</div>
