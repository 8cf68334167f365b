<script lang="ts">
  import CircleCheck from "@lucide/svelte/icons/circle-check";
  import OctagonX from "@lucide/svelte/icons/octagon-x";
  import { errorHref } from "$lib/manual/addresses";
  import { duration, plural } from "$lib/format";
  import { reveal } from "$lib/reveal";
  import type { TestReport } from "$lib/types";
  import ServerFailure from "../../components/ServerFailure.svelte";

  let { report, name }: { report: TestReport; name?: string } = $props();
</script>

<div {@attach reveal} role="status" class={["rounded-lg border p-3 text-sm", report.ok ? "bg-ok-soft border-ok/40" : "bg-bad-soft border-bad/40"]}>
  <p class="flex items-center gap-2 font-semibold">
    {#if report.ok}<CircleCheck class="text-ok size-4" aria-hidden="true" />{:else}<OctagonX class="text-bad size-4" aria-hidden="true" />{/if}
    {name ? `${name}: ` : ""}{report.ok ? "Connection successful" : "Connection failed"}
    {#if report.latency_ms !== null}<span class="text-muted font-normal tabular-nums">{duration(report.latency_ms)}</span>{/if}
  </p>
  {#if report.ok}
    <p class="mt-1">
      {[report.server_info, report.protocol_version && `MCP ${report.protocol_version}`, report.tools_count != null && plural(report.tools_count, "tool")].filter(Boolean).join(" · ")}
    </p>
  {:else}
    {#if report.failure}<div class="mt-1"><ServerFailure failure={report.failure} /></div>{/if}
    {#if report.error_code}<a class="link text-xs" href={errorHref(report.error_code)} target="_blank" rel="noreferrer">About error {report.error_code}</a>{/if}
  {/if}
  {#if report.log_tail.length > 0}
    <details class="mt-2">
      <summary class="text-muted text-xs">Server output ({plural(report.log_tail.length, "line")})</summary>
      <pre class="bg-sunken border-line mt-1 max-h-40 overflow-auto rounded border p-2 font-mono text-xs whitespace-pre-wrap">{report.log_tail.join("\n")}</pre>
    </details>
  {/if}
</div>
