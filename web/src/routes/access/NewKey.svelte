<script lang="ts">
  // Creates an API key, and shows the key this one time.
  import { untrack } from "svelte";
  import { keys } from "$lib/access/api";
  import { dateOf, endOfDay } from "$lib/access/keys";
  import { knownVirtualServers, NOTHING_KNOWN, readKnown, toolsOfServers } from "$lib/access/known";
  import { session } from "$lib/session.svelte";
  import type { CreatedKey, KeyScope, Role, ToolsShown } from "$lib/types";
  import CopyBox from "../../components/CopyBox.svelte";
  import Dialog from "../../components/Dialog.svelte";
  import ListField from "../../components/ListField.svelte";
  import Problem from "../../components/Problem.svelte";
  import { ROLES } from "./roles";
  import { SHOWN } from "./tools-shown";

  let { owner = "", named = "", onclose, oncreated }: { owner?: string; named?: string; onclose: () => void; oncreated?: () => void } = $props();

  const id = $props.id();
  let name = $state(untrack(() => named));
  let user = $state(untrack(() => owner));
  let role = $state<Role>("user");
  let shown = $state<ToolsShown>("full");
  let servers = $state<string[]>([]);
  let tools = $state<string[]>([]);
  let virtualServers = $state<string[]>([]);
  let readOnly = $state(false);
  let isScim = $state(false);
  let lastDay = $state("");
  let known = $state.raw(NOTHING_KNOWN);
  let knownTools = $state.raw<string[]>([]);
  let knownVirtual = $state.raw<string[]>([]);
  let creating = $state(false);
  let created = $state.raw<CreatedKey | null>(null);
  let error = $state.raw<Error | null>(null);

  const isAdmin = $derived(role === "admin");
  /** Only administrators create keys for others. */
  const hasOwner = $derived(session.may("admin"));
  const roles = $derived((Object.keys(ROLES) as Role[]).filter((choice) => session.may(choice)));

  void readKnown().then((found) => (known = found));
  void knownVirtualServers().then((found) => (knownVirtual = found));
  $effect(() => void toolsOfServers(servers).then((found) => (knownTools = found)));

  async function create(event: SubmitEvent) {
    event.preventDefault();
    creating = true;
    error = null;
    const scope: KeyScope = {
      ...(servers.length > 0 && { servers }),
      ...(tools.length > 0 && { tools }),
      ...(readOnly && { read_only: true }),
      ...(virtualServers.length > 0 && { virtual_servers: virtualServers }),
    };
    const rights = {
      role,
      tools: shown,
      ...(user.trim() && { user: user.trim() }),
      ...(!isAdmin && Object.keys(scope).length > 0 && { scope }),
    };
    try {
      created = await keys.add({
        name: name.trim(),
        ...(isScim ? { role: "user", scope: { scim: true } } : rights),
        ...(lastDay && { expires_at: endOfDay(lastDay) }),
      });
      oncreated?.();
    } catch (reason) {
      error = reason as Error;
    } finally {
      creating = false;
    }
  }
</script>

<Dialog title={created ? "Key created" : "Create key"} {onclose}>
  {#if created}
    <div class="space-y-3 text-sm">
      <p>Copy the key for <b>{created.name}</b> now, and store it in a safe place. Troupe does not show the key again.</p>
      <CopyBox text={created.key} label="Copy key" />
      {#if created.scope?.scim}
        <p class="hint">Enter this key and the URL <code>{session.addressOf("/scim/v2")}</code> at your identity provider.</p>
      {:else if created.scope?.virtual_servers?.length}
        <p class="hint">MCP clients connect to {#each created.scope.virtual_servers as name, index (name)}{index > 0 ? ", " : ""}<code>{session.addressOf(`/mcp/virtual/${name}`)}</code>{/each}.</p>
      {:else}
        <p class="hint">MCP clients connect to <code>{session.addressOf("/mcp")}</code>. Programs that use the OpenAI API need the base URL <code>{session.addressOf("/v1")}</code>, this key and the model <code>troupe</code>.</p>
      {/if}
    </div>
  {:else}
    <form id="{id}-form" class="space-y-4" onsubmit={create}>
      <div>
        <label class="label" for="{id}-name">Name</label>
        <input id="{id}-name" class="field" required maxlength="64" autocomplete="off" placeholder="ada's laptop" bind:value={name} />
      </div>
      {#if session.may("admin")}
        <label class="flex items-center gap-2 text-sm"><input type="checkbox" bind:checked={isScim} />SCIM only: for an identity provider that manages users and groups</label>
      {/if}
      {#if hasOwner && !isScim}
        <div>
          <label class="label" for="{id}-owner">Owner</label>
          <input id="{id}-owner" class="field" list="{id}-users" autocomplete="off" spellcheck="false" placeholder="none" aria-describedby="{id}-owner-hint" bind:value={user} />
          <datalist id="{id}-users">{#each known.users as name (name)}<option value={name}></option>{/each}</datalist>
          <p id="{id}-owner-hint" class="hint">The key gives access to this user's conversations and documents. A key without an owner has its own conversations and documents.</p>
        </div>
      {/if}
      <div hidden={isScim}>
        <label class="label" for="{id}-role">Role</label>
        <select id="{id}-role" class="field" bind:value={role}>{#each roles as choice (choice)}<option value={choice}>{ROLES[choice]}</option>{/each}</select>
      </div>
      <div>
        <label class="label" for="{id}-day">Expiry date</label>
        <input id="{id}-day" class="field" type="date" min={dateOf(Date.now())} aria-describedby="{id}-day-hint" bind:value={lastDay} />
        <p id="{id}-day-hint" class="hint">The key expires at the end of this day. Without a date, the key never expires.</p>
      </div>
      <fieldset class="border-line space-y-4 rounded-lg border p-3" hidden={isScim} disabled={isAdmin} aria-describedby="{id}-scope-hint">
        <legend class="label mb-0 px-1">Restrictions</legend>
        <p id="{id}-scope-hint" class="text-muted text-xs leading-relaxed">
          {isAdmin ? "Keys with the role admin cannot be restricted." : "The access rules apply as well. An asterisk (*) matches any characters."}
        </p>
        <ListField label="Allowed servers" bind:values={servers} known={known.servers} placeholder="all servers" disabled={isAdmin} />
        <ListField label="Allowed tools" bind:values={tools} known={knownTools} placeholder="all tools" disabled={isAdmin} />
        <ListField
          label="Allowed virtual servers"
          bind:values={virtualServers}
          known={knownVirtual}
          placeholder="no restriction"
          hint="If you enter virtual servers, the key works only at their addresses."
          disabled={isAdmin}
        />
        <label class="flex items-center gap-2 text-sm"><input type="checkbox" bind:checked={readOnly} />Allow only read-only tools</label>
      </fieldset>
      <div hidden={isScim}>
        <label class="label" for="{id}-shown">Tools shown to MCP clients</label>
        <select id="{id}-shown" class="field" aria-describedby="{id}-shown-hint" bind:value={shown}>{#each Object.entries(SHOWN) as [value, choice] (value)}<option {value}>{choice.text}</option>{/each}</select>
        <p id="{id}-shown-hint" class="hint">Tool search keeps long tool lists out of the model's context. Clients can call all tools with either setting.</p>
      </div>
      {#if error}<Problem {error} />{/if}
    </form>
  {/if}
  {#snippet footer()}
    <button type="button" class="btn" onclick={onclose}>{created ? "Done" : "Cancel"}</button>
    {#if !created}<button type="submit" form="{id}-form" class="btn btn-primary" disabled={creating || name.trim() === ""}>{creating ? "Creating …" : "Create"}</button>{/if}
  {/snippet}
</Dialog>
