<script lang="ts">
  // What a server offers (tools, resources or prompts), and a form to try each.
  import Wrench from "@lucide/svelte/icons/wrench";
  import { untrack } from "svelte";
  import { router } from "svelte-spa-router";
  import { callsAddress } from "$lib/access/calls";
  import { plural } from "$lib/format";
  import type { McpResource, Prompt, Tool } from "$lib/mcp";
  import { callAgain, type OfferSource, ofServer, schemaOfPrompt } from "$lib/offers";
  import { redirect } from "$lib/redirect";
  import { owned } from "$lib/resource.svelte";
  import Empty from "../../components/Empty.svelte";
  import Pending from "../../components/Pending.svelte";
  import Search from "../../components/Search.svelte";
  import TryForm, { type Offer } from "./TryForm.svelte";

  let { name, kind, source = ofServer(name), hasRecords = false }: { name: string; kind: "tools" | "resources" | "prompts"; source?: OfferSource; hasRecords?: boolean } = $props();

  const ONE = { tools: "tool", resources: "resource", prompts: "prompt" };
  const offers = owned<Offer[]>();
  const repeated = callAgain.take(untrack(() => name));
  let search = $state("");

  const found = $derived((offers.data ?? []).filter((offer) => `${offer.title} ${offer.key} ${offer.description}`.toLowerCase().includes(search.trim().toLowerCase())));
  const chosenKey = $derived(new URLSearchParams(router.querystring ?? "").get("use"));
  const chosen = $derived(offers.data?.find((offer) => chosenKey === null || offer.key === chosenKey));

  $effect(read);

  function read() {
    void offers.load(async (signal) => {
      if (kind === "tools") return (await source.tools({ signal })).map(ofTool);
      if (kind === "resources") return (await source.resources({ signal })).map(ofResource);
      return (await source.prompts({ signal })).map(ofPrompt);
    });
  }

  function ofTool(tool: Tool): Offer {
    const { annotations = {} } = tool;
    const marks = [
      annotations.readOnlyHint && "read-only",
      annotations.destructiveHint && !annotations.readOnlyHint && "destructive",
      annotations.idempotentHint && "idempotent",
      annotations.openWorldHint && "open world",
    ].filter((mark) => typeof mark === "string");
    return { kind: "tool", key: tool.name, title: tool.title ?? annotations.title ?? tool.name, description: tool.description ?? "", schema: tool.inputSchema ?? { type: "object" }, marks, definition: tool };
  }
  function ofResource(resource: McpResource): Offer {
    return {
      kind: "resource",
      key: resource.uri,
      title: resource.title ?? resource.name ?? resource.uri,
      description: resource.description ?? "",
      schema: { type: "object" },
      marks: resource.mimeType ? [resource.mimeType] : [],
      definition: resource,
    };
  }
  function ofPrompt(prompt: Prompt): Offer {
    return { kind: "prompt", key: prompt.name, title: prompt.title ?? prompt.name, description: prompt.description ?? "", schema: schemaOfPrompt(prompt), marks: [], definition: prompt };
  }

  function choose(offer: Offer) {
    redirect(`${router.location}?use=${encodeURIComponent(offer.key)}`);
  }
</script>

{#if !offers.data}
  <Pending error={offers.error} what={kind} server={source.server} again={read} />
{:else if offers.data.length === 0}
  <div class="panel"><Empty title="No {kind}" icon={Wrench}>{name} has no {kind}.</Empty></div>
{:else}
  <div class="grid grid-cols-1 items-start gap-4 lg:grid-cols-[20rem_minmax(0,1fr)]">
    <section class="panel lg:sticky lg:top-6" aria-label={plural(offers.data.length, ONE[kind])}>
      <div class="border-line border-b p-2"><Search bind:value={search} label="Search {plural(offers.data.length, ONE[kind])}" /></div>
      <ul class="max-h-56 overflow-y-auto p-1 lg:max-h-[65vh]">
        {#each found as offer (offer.key)}
          <li>
            <button
              type="button"
              class={["w-full rounded-lg px-3 py-2 text-left -outline-offset-2", offer === chosen ? "bg-accent-soft" : "hover:bg-raised"]}
              aria-current={offer === chosen ? "true" : undefined}
              onclick={() => choose(offer)}
            >
              <span class="block truncate text-sm font-medium">{offer.title}</span>
              <span class={["block truncate text-xs", offer === chosen ? "text-muted" : "text-faint"]}>{offer.title === offer.key ? offer.description : offer.key}</span>
            </button>
          </li>
        {:else}
          <li class="text-muted p-4 text-center text-sm">No matching {kind}</li>
        {/each}
      </ul>
    </section>
    {#if chosen}
      {#key chosen.key}<TryForm {source} offer={chosen} repeated={repeated?.tool === chosen.key ? repeated : undefined} callsHref={hasRecords ? callsAddress({ server: name, tool: chosen.key }) : undefined} />{/key}
    {:else}
      <div class="panel"><Empty title="No such {ONE[kind]}">{name} does not offer you {chosenKey}.</Empty></div>
    {/if}
  </div>
{/if}
