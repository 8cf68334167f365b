<script lang="ts">
  // A server's first tools, each with a link to its form.
  import { withQuery } from "$lib/api";
  import { serverHref } from "$lib/console/addresses";
  import { plural } from "$lib/format";
  import { polled } from "$lib/polled.svelte";
  import { registry } from "$lib/registry";
  import Loaded from "../../components/Loaded.svelte";

  let props: { name: string } = $props();

  const TOOLS_MAX = 9;
  const { name } = $derived(props);
  const tools = polled(() => null, (signal) => registry.tools(name, { signal }));
</script>

<section class="panel" aria-label="Tools to try">
  <Loaded resource={tools}>
    {#snippet children(all)}
      <div class="panel-head"><h2>{plural(all.length, "tool")}</h2>{#if all.length > TOOLS_MAX}<a class="link ml-auto text-xs" href="{serverHref(name)}/tools">Show all</a>{/if}</div>
      <ul class="grid grid-cols-1 gap-1 p-2 md:grid-cols-2 xl:grid-cols-3">
        {#each all.slice(0, TOOLS_MAX) as tool, index (index)}
          <li>
            <a class="hover:bg-raised block rounded-lg p-2" href={withQuery(`${serverHref(name)}/tools`, { use: tool.name })}>
              <span class="text-accent block truncate font-mono text-xs font-semibold">{tool.name}</span>
              <span class="text-muted line-clamp-2 text-xs wrap-anywhere">{tool.description}</span>
            </a>
          </li>
        {/each}
      </ul>
    {/snippet}
  </Loaded>
</section>
