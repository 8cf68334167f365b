<script lang="ts">
  // Reads and shows the impact of a change that waits for confirmation.
  import { accessRules } from "$lib/access/api";
  import type { AccessChange } from "$lib/types";
  import Loading from "../../components/Loading.svelte";
  import Problem from "../../components/Problem.svelte";
  import Impact from "./Impact.svelte";

  let { change }: { change: AccessChange } = $props();
</script>

{#await accessRules.preview(change)}
  <Loading label="Checking who is affected" />
{:then impact}
  <Impact {impact} />
{:catch error}
  <Problem {error} />
{/await}
