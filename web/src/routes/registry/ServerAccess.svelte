<script lang="ts">
  // What each group may use of a server, and the rules about it, which also name single users and keys.
  import { accessRules } from "$lib/access/api";
  import { fits } from "$lib/access/calls";
  import { polled } from "$lib/polled.svelte";
  import Loaded from "../../components/Loaded.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import Values from "../../components/Values.svelte";
  import RuleText from "../access/RuleText.svelte";

  let { name }: { name: string } = $props();

  const access = polled(30_000, (signal) => Promise.all([accessRules.matrix(undefined, { signal }), accessRules.list({ signal })]));
</script>

<section class="panel" aria-label="Who may use it">
  <div class="panel-head"><h2>Who may use it</h2><a class="link ml-auto text-xs" href="#/access/rules">All rules</a></div>
  <Loaded resource={access}>
    {#snippet children([{ servers, rows, warnings }, rules])}
      <div class="space-y-3 p-4 text-sm">
        {#each warnings as warning (warning)}<p class="text-warn">{warning}</p>{/each}
        <Values values={rows.map(({ caller, calls }) => ({ name: caller === "everyone" ? "Users without a group" : caller, value: calls[servers.indexOf(name)] || "none" }))} />
        {#each rules.filter((rule) => rule.servers.some((pattern) => fits(pattern, name))) as rule (rule.id)}
          <div class="flex items-start gap-3"><a href="#/access/rules?show={rule.id}"><StatusBadge status={rule.effect} /></a><div class="min-w-0"><RuleText {rule} /></div></div>
        {/each}
      </div>
    {/snippet}
  </Loaded>
</section>
