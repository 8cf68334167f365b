<script lang="ts">
  // `troupe export` and `troupe apply`. The node words the plan, and applies only the plan with the digest that was shown.
  import { get, post } from "$lib/api";
  import { dropZone } from "$lib/documents/drop";
  import { saveFile } from "$lib/download";
  import { textOf } from "$lib/file-text";
  import { Resource } from "$lib/resource.svelte";
  import { session } from "$lib/session.svelte";
  import Problem from "../../components/Problem.svelte";

  type Report = { text: string; digest: string; risks: unknown[]; failed_expectations: string[] };

  const TONES = Object.entries({ "text-ok": /^\s*\+ /, "text-bad": /^(\s*-|FAILED) /, "text-warn font-semibold": /^(risk|missing secret)/ });
  const exportNotes = new Resource<string[]>();
  /** A plan with its request; without one, the report of what was applied. */
  const shown = new Resource<{ report: Report; request?: object }>();
  let files = $state.raw<{ name: string; text: string }[]>([]);
  let source = $state("");
  let restore = $state("");
  let prune = $state(false);
  let isDropping = $state(false);
  let picker: HTMLInputElement;

  async function download() {
    const { text, notes } = await get<{ text: string; notes: string[] }>("/setup");
    saveFile("exported.toml", new Blob([text]));
    return notes;
  }
  async function read(file: File, isAlone: boolean) {
    // In a folder, the command leaves out such files.
    if (!isAlone && !/^[^.].*\.toml$/i.test(file.name)) throw new Error(`${file.name} is no setup file. Choose only .toml files that are not hidden.`);
    const text = await textOf(file, { fatal: true }).catch(() => null);
    if (text === null) throw new Error(`${file.name} is a folder, or is not UTF-8 or UTF-16 text. Choose the files themselves, or use troupe apply.`);
    return { name: file.name, text };
  }
  async function choose(chosen: File[]) {
    if (shown.loading || !chosen[0]) return;
    shown.clear();
    // The command names several files after their folder, which a browser does not tell.
    [files, source, restore, prune] = [[], chosen.length === 1 ? chosen[0].name.replace(/(\.toml)+$/, "") : "", "", false];
    try {
      files = await Promise.all(chosen.map((file) => read(file, chosen.length === 1)));
      if (source) plan();
    } catch (error) {
      shown.error = error as Error;
    }
    picker.value = "";
  }
  function plan() {
    const request = { source, files, prune, restore: restore.split(",").map((name) => name.trim()).filter(Boolean) };
    shown.clear();
    void shown.load(async () => ({ request, report: await post<Report>("/setup", { ...request, dry_run: true }) }));
  }
  function apply(request: object, digest: string) {
    shown.clear();
    void shown.load(async () => ({ report: await post<Report>("/setup", { ...request, digest }) }));
  }
</script>

<section class="panel" aria-label="Export">
  <div class="panel-head"><h2>Export</h2><button type="button" class="btn ml-auto" disabled={exportNotes.loading} onclick={() => exportNotes.load(download)}>Download the setup</button></div>
  <div class="space-y-2 p-4 text-sm break-words" aria-live="polite">
    <p class="text-muted">One file with the servers, users, rules and the rest of the setup. It has no keys, secrets or personal accounts.</p>
    {#each exportNotes.data ?? [] as note, index (index)}<p class="text-warn">Warning: {note}</p>{/each}
    {#if exportNotes.error}<Problem error={exportNotes.error} what="The setup was not exported" />{/if}
  </div>
</section>
<section class={["panel", isDropping && "border-accent bg-accent-soft"]} aria-label="Plan and apply" {@attach dropZone(choose, (over) => (isDropping = over))}>
  <div class="panel-head"><h2>Plan and apply</h2><button type="button" class="btn ml-auto" disabled={shown.loading} onclick={() => picker.click()}>Choose files</button></div>
  <input bind:this={picker} type="file" multiple accept=".toml" hidden onchange={() => choose([...(picker.files ?? [])])} />
  <div class="space-y-4 p-4 text-sm">
    <p class="text-muted break-words">{files.map(({ name }) => name).join(", ") || "Choose or drop setup files to see their plan. Nothing changes until the plan is applied."}</p>
    <form hidden={files.length === 0} oninput={() => shown.clear()} onsubmit={(event) => (event.preventDefault(), plan())}>
      <fieldset class="grid gap-3 sm:grid-cols-2" disabled={shown.loading}>
        <label class="label">Source<input class="field mt-1 font-normal" required autocomplete="off" placeholder="Name of the files' folder" bind:value={source} /></label>
        <label class="label">Removed servers and users to restore<input class="field mt-1 font-normal" autocomplete="off" placeholder="Names, separated by commas" bind:value={restore} /></label>
        <label class="flex items-center gap-2"><input type="checkbox" class="accent-accent size-4 shrink-0" bind:checked={prune} />Remove the objects of this source that the files lack (--prune)</label>
        <button type="submit" class="btn justify-self-end">{shown.loading ? "Working …" : "Show plan"}</button>
      </fieldset>
    </form>
    {#if shown.error}<div class="whitespace-pre-line"><Problem error={shown.error} /></div>{/if}
    {#if shown.data}
      {const { report, request } = $derived(shown.data)}
      <div role="status" aria-label={request ? "Plan" : "Applied"} class="bg-sunken border-line rounded-lg border p-3 font-mono text-xs leading-relaxed wrap-anywhere whitespace-pre-wrap">
        {#each report.text.trimEnd().split("\n") as line, index (index)}<p class={["last:font-semibold", TONES.find(([, start]) => start.test(line))?.[0]]}>{line}</p>{/each}
      </div>
      {#if !session.may("admin")}
        <p class="text-muted">Only administrators apply a plan.</p>
      {:else if request && report.failed_expectations.length === 0}
        <button type="button" class={["btn", report.risks.length > 0 ? "btn-danger" : "btn-primary"]} onclick={() => apply(request, report.digest)}>Apply this plan{report.risks.length > 0 ? " with its risks" : ""}</button>
      {/if}
    {/if}
  </div>
</section>
