<script lang="ts">
  // What an entry offers, and what its installation grants.
  import { advertisedTools, publisherOf } from "$lib/catalog";
  import { type Kind, PERMISSION_TEXTS, type ProcessForm } from "$lib/sandbox";
  import type { CatalogEntryDetail } from "$lib/types";

  /** `process` is null for a remote server. */
  let { entry, process }: { entry: CatalogEntryDetail; process: ProcessForm | null } = $props();

  const TOOLS_UNFOLDED_MAX = 6;
  const tools = $derived(advertisedTools(entry));
  const facts = $derived({
    Publisher: publisherOf(entry.name),
    Category: entry.recipe?.category,
    Tools: tools.join(", ") || "The catalogue does not list them.",
    Permissions: process && permissionsText(process),
    Files: process && entry.recipe && (entry.recipe.keeps_files ? "The server keeps data in its private home folder." : "The server keeps no data in its private home folder."),
  });

  function permissionsText({ isSandboxed, permissions }: ProcessForm): string {
    if (!isSandboxed || !entry.setup?.has_sandbox) return "All that the node has: the server runs without a sandbox.";
    const lines = [];
    for (const [kind, values] of Object.entries(permissions)) {
      if (values.trim()) lines.push(`${PERMISSION_TEXTS[kind as Kind]} ${values.trim().replace(/\s*\n\s*/g, ", ")}`);
    }
    for (const { name, permission } of entry.setup.inputs) {
      if (permission) lines.push(`Access to the ${permission === "host" ? "host" : "path"} in the input ${name}`);
    }
    return lines.join("\n") || "No paths or hosts.";
  }
</script>

<dl class="divide-line divide-y">
  {#each Object.entries(facts).filter(([, text]) => text) as [term, text] (term)}
    <div class="grid gap-1 py-2 sm:grid-cols-[9rem_minmax(0,1fr)]">
      <dt class="text-muted">{term}</dt>
      <dd class="min-w-0 break-words whitespace-pre-line">{#if term === "Tools" && tools.length > TOOLS_UNFOLDED_MAX}<details><summary>{tools.length} tools</summary>{text}</details>{:else}{text}{/if}</dd>
    </div>
  {/each}
</dl>
