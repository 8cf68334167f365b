<script lang="ts">
  // Adds or edits an access rule.
  import { untrack } from "svelte";
  import { accessRules } from "$lib/access/api";
  import { type Known, knownVirtualServers, toolsOfServers } from "$lib/access/known";
  import { ANNOTATIONS, bareNameProblem, callersOf, localTime, ruleFields, withPrefixes } from "$lib/access/rules";
  import type { ChosenServers } from "$lib/access/server-lists";
  import { path, withQuery } from "$lib/api";
  import { merge } from "$lib/changes/merge";
  import { readFields, write } from "$lib/changes/write";
  import { clientHref } from "$lib/console/addresses";
  import { moment } from "$lib/format";
  import { reveal } from "$lib/reveal";
  import { session } from "$lib/session.svelte";
  import type { AccessImpact, AccessRule, Consequence, NewAccessRule, RuleEffect, ToolAnnotation } from "$lib/types";
  import FormDialog from "../../components/FormDialog.svelte";
  import GroupCheckbox from "../../components/GroupCheckbox.svelte";
  import ListField from "../../components/ListField.svelte";
  import Managed from "../../components/Managed.svelte";
  import Impact from "./Impact.svelte";
  import ServerChoice from "./ServerChoice.svelte";

  let { edited, known, onclose, onadded }: { edited: AccessRule | null; known: Known; onclose: () => void; onadded: () => void } = $props();

  const EFFECTS: Record<RuleEffect, { text: string; hint: string }> = {
    deny: { text: "Deny", hint: "A deny rule overrides every allow rule." },
    allow: { text: "Allow", hint: "Shares the server with these callers. The first allow rule of an open server closes it to all others." },
    ask: { text: "Require approval", hint: "A person must approve each call before it is made. Calls that other rules deny stay denied." },
  };
  const id = $props.id();
  const before = untrack(() => edited);
  const action = before ? "Save" : "Add";
  let name = $state(before?.name ?? "");
  const endBefore = localTime(before?.expires_at);
  let end = $state(endBefore);
  let chosenEffect = $state<RuleEffect>(before?.effect ?? "deny");
  let enteredCallers = $state<string[]>(before?.callers ?? []);
  const callers = $derived(withPrefixes(enteredCallers, known));
  let approvers = $state<string[]>(before?.approvers ?? []);
  let inPerson = $state<boolean>(before?.in_person ?? false);
  let servers = $state<string[]>(before?.servers ?? []);
  /** A list of the only servers has no other effect, and no tools or conditions. */
  let onlyServers = $state.raw<ChosenServers>(before?.except_servers ?? null);
  let tools = $state<string[]>(before?.tools ?? []);
  let annotations = $state<ToolAnnotation[]>(before?.annotations ?? []);
  let after = $state<string[]>(before?.after ?? []);
  let condition = $state(before?.condition ?? "");
  let note = $state(before?.note ?? "");
  let knownTools = $state.raw<string[]>([]);
  let knownVirtual = $state.raw<string[]>([]);
  let previewed = $state.raw<{ rule: string; impact: AccessImpact } | null>(null);
  const rule = $derived(
    ruleFields({
      effect: chosenEffect,
      callers,
      servers,
      except_servers: onlyServers ?? undefined,
      tools,
      annotations,
      ...(chosenEffect === "ask" && { approvers, in_person: inPerson }),
      ...(chosenEffect !== "allow" && { after }),
      condition,
      note,
      expires_at: end && ((end === endBefore && before?.expires_at) || new Date(end).toISOString()),
    }),
  );
  const impact = $derived(previewed?.rule === JSON.stringify(rule) ? previewed.impact : null);
  const needsReading = (impact: AccessImpact) => impact.closed.length + impact.warnings.length > 0;
  /** Whoever allows a server to one user or group often means "and no other server", which is a list on their page. */
  const meant = $derived.by(() => {
    const [, kind, name] = (callers.length === 1 && callers[0]?.match(/^(user|group):(.+)/)) || [];
    if (!name || chosenEffect !== "allow" || !impact?.closed.length || !session.may("admin")) return null;
    return { name, href: kind === "user" ? clientHref(`user:${name}`) : withQuery("#/access/groups", { edit: name }) };
  });

  void knownVirtualServers().then((found) => (knownVirtual = found));
  $effect(() => void toolsOfServers(servers).then((found) => (knownTools = found)));

  const RULES = { emptyMeansAll: true };
  const post = (fields: NewAccessRule, name?: string | null) => ({ method: "POST", path: "/access/rules", body: { ...fields, name: name || undefined } }) as const;
  const readRule = ({ id }: AccessRule) => readFields(path`/access/rules/${id}`, ruleFields);

  async function readImpact(fields: NewAccessRule): Promise<AccessImpact> {
    if (!before) return accessRules.preview({ add: fields });
    const { merged } = merge(ruleFields(before), fields, (await readRule(before)()).fields, RULES);
    return accessRules.preview({ add: { ...merged, name: before.id } });
  }

  async function add(isPreview: boolean) {
    const problem = bareNameProblem(callers, known);
    if (problem) throw new Error(problem);
    const [edited, ruleName, done, close] = [$state.snapshot(rule), name.trim(), onadded, onclose];
    const shown = impact;
    // The form itself shows that a new rule closes servers, because it can offer the list that is often meant.
    if (isPreview || (!before && !impact)) {
      const found = await readImpact(edited);
      if (isPreview || needsReading(found)) return void (previewed = { rule: JSON.stringify(edited), impact: found });
    }
    const common = { subject: "access rules", action, shownWarnings: shown?.warnings };
    if (before) {
      await write({
        ...common,
        subject: `access rule ${before.name ?? ""}`.trim(),
        loaded: ruleFields(before),
        edited,
        read: readRule(before),
        request: (wanted) => post(wanted, before.id),
        restore: (wanted) => post(wanted, before.name),
        rules: RULES,
        labels: { except_servers: "Only these servers", after: "Only after reading from", expires_at: "End" },
        show: ([field], value) => (field === "expires_at" ? moment(value as string | undefined, { absent: "none" }) : undefined),
      });
    } else {
      const isShown = ({ kind }: Consequence) => shown !== null && ["gain", "loss", "opening", "warning"].includes(kind);
      await write({ ...common, request: post(edited, ruleName), isNew: true, isShown });
    }
    done();
    close();
  }
</script>

<FormDialog title={before ? `Edit ${before.name ?? "access rule"}` : "Add access rule"} {onclose} action={impact && needsReading(impact) ? `${action} anyway` : action} other="Preview" onsubmit={add}>
  <Managed table="rules" name={before?.name} warns />
  <fieldset aria-describedby="{id}-effect-hint" hidden={onlyServers !== null}>
    <legend class="label">Effect</legend>
    <div class="flex flex-wrap gap-x-5 gap-y-2">
      {#each Object.entries(EFFECTS) as [value, { text }] (value)}
        <label class="flex items-center gap-2 text-sm"><input type="radio" name="{id}-effect" {value} bind:group={chosenEffect} />{text}</label>
      {/each}
    </div>
    <p id="{id}-effect-hint" class="hint">{EFFECTS[chosenEffect].hint}</p>
  </fieldset>
  <ListField label="Callers" bind:values={() => callers, (names) => (enteredCallers = names)} known={callersOf(known)} required placeholder="Add a caller" hint="Enter a name, or “everyone”, user:NAME, group:NAME, key:NAME, role:ROLE or client:SITE." />
  {#if onlyServers}
    <ServerChoice bind:chosen={onlyServers} stored={before ?? undefined} offersAll={false} />
  {:else}
    <ListField label="Servers" bind:values={servers} known={session.may("admin") ? ["*", ...new Set([...known.servers, ...knownVirtual])] : session.me?.owns} required placeholder="Add a server" hint="Servers or virtual servers. An asterisk (*) matches any characters." />
    <ListField label="Tools" bind:values={tools} known={knownTools} placeholder={chosenEffect === "ask" ? "all tools" : "all tools, resources and prompts"} />
    {#if chosenEffect === "ask"}
      <ListField
        label="Approvers"
        bind:values={approvers}
        known={["caller", ...callersOf(known)]}
        placeholder="administrators and owners"
        hint="Enter “caller”, user:NAME, group:NAME, key:NAME or role:ROLE. To let users approve their own calls, add “caller”."
      />
      <div>
        <label class="flex items-center gap-2 text-sm"><input type="checkbox" aria-describedby="{id}-in-person-hint" bind:checked={inPerson} />Only in person</label>
        <p id="{id}-in-person-hint" class="hint">Recommended. A person approves in the form of the MCP client or in the web UI, so an agent cannot approve its own call with its API key.</p>
      </div>
    {/if}
    <fieldset aria-describedby="{id}-annotations-hint">
      <legend class="label">Tool annotations</legend>
      <div class="flex flex-wrap gap-x-5 gap-y-2">
        {#each Object.entries(ANNOTATIONS) as [value, text] (value)}
          <label class="flex items-center gap-2 text-sm"><GroupCheckbox {value} all={Object.keys(ANNOTATIONS)} bind:chosen={annotations} />{text}</label>
        {/each}
      </div>
      <p id="{id}-annotations-hint" class="hint">Optional. Restricts the rule to tools with a selected annotation. Tools without annotations count as not read-only, destructive and open world.</p>
    </fieldset>
    {#if chosenEffect !== "allow"}
      <ListField
        label="Only after reading from"
        bind:values={after}
        known={session.may("admin") ? known.servers : session.me?.owns}
        placeholder="always"
        hint="Optional. The rule applies only to a user, a key without a user, or a chat that has received a result of one of these servers. “troupe” stands for documents, screens and stored results."
      />
    {/if}
    <div>
      <label class="label" for="{id}-condition">Condition</label>
      <input id="{id}-condition" class="field font-mono text-xs" autocomplete="off" spellcheck="false" placeholder="arguments.amount > 100" aria-describedby="{id}-condition-hint" bind:value={condition} />
      <p id="{id}-condition-hint" class="hint">Optional. An expression in the Common Expression Language (CEL) with the variables <code>arguments</code>, <code>caller</code>, <code>server</code> and <code>tool</code>. To compare paths, use <code>arguments.path.isWithin("/shared")</code>.</p>
    </div>
  {/if}
  <div>
    <label class="label" for="{id}-note">Note</label>
    <input id="{id}-note" class="field" autocomplete="off" placeholder="Ask Grace for access" aria-describedby="{id}-note-hint" bind:value={note} />
    <p id="{id}-note-hint" class="hint">{chosenEffect === "deny" ? "Callers see this note when the rule denies their call." : "Callers do not see this note."}</p>
  </div>
  <div class="grid gap-4 sm:grid-cols-2">
    {#if !before}
      <div><label class="label" for="{id}-name">Name</label><input id="{id}-name" class="field" maxlength="64" autocomplete="off" placeholder="optional" bind:value={name} /></div>
    {/if}
    <div>
      <label class="label" for="{id}-end">End</label>
      <input id="{id}-end" class="field" type="datetime-local" max="9999-12-29T00:00" aria-describedby="{id}-end-hint" bind:value={end} />
      <p id="{id}-end-hint" class="hint">Optional.{chosenEffect === "allow" ? " After its end, the rule still closes its servers." : ""}</p>
    </div>
  </div>
  {#if impact}
    {#key impact}
      <div class="scroll-mb-4 space-y-2" {@attach reveal}>
        {#if meant}
          <p class="bg-warn-soft border-warn/40 rounded-lg border p-3 text-sm break-words">
            This rule takes {impact.closed.join(", ")} from everyone else, and leaves {meant.name} all other servers. To limit {meant.name} instead,
            <a class="link underline" href={meant.href}>choose “Only these” for {meant.name}</a>.
          </p>
        {/if}
        <Impact {impact} />
      </div>
    {/key}
  {/if}
</FormDialog>
