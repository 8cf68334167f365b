// The language models that a conversation can use, and what an answer has used of one.
import { get } from "$lib/api";
import { count } from "$lib/format";
import { Resource } from "$lib/resource.svelte";
import type { ModelChoice, ModelUsage, Page } from "$lib/types";

const cost = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

export const modelChoices = new Resource<ModelChoice[]>();

export function readModelChoices(): void {
  void modelChoices.load(async (signal) => (await get<Page<ModelChoice>>("/language-models", {}, { signal })).items);
}

/** Such as "large · 7,000 tokens in (3,000 cached), 20 out · cost 0.01". */
export function usageText(usage: ModelUsage): string {
  const cached = usage.cached_input_tokens > 0 ? ` (${count(usage.cached_input_tokens)} cached)` : "";
  const tokens = `${usage.estimated ? "about " : ""}${count(usage.input_tokens)} tokens in${cached}, ${count(usage.output_tokens)} out`;
  return [usage.model, tokens, ...(usage.cost > 0 ? [`cost ${cost.format(usage.cost)}`] : [])].join(" · ");
}
