// The language models on the node's machine: finding them, and connecting one.
import { get, ProblemError } from "$lib/api";
import { write } from "$lib/changes/write";
import type { ClusterStatus, ConnectLanguageModel, LanguageModelStatus, LocalModelServer } from "$lib/types";

const TRIAL_POLL_MS = 2_000;

export type LocalModels = {
  models: { program: string; url: string; model: string }[];
  /** Whether all nodes run on that machine. Otherwise its loopback URL would work at one node only. */
  isOneMachine: boolean;
};

export async function findLocalModels(signal: AbortSignal): Promise<LocalModels> {
  const servers = await get<LocalModelServer[]>("/language-model/local", {}, { signal });
  const models = servers.flatMap(({ program, url, models }) => models.map((model) => ({ program, url, model })));
  const { members } = await get<ClusterStatus>("/cluster", {}, { signal });
  const hosts = new Set(members.map(({ cluster_address }) => cluster_address.replace(/:\d+$/, "")));
  return { models, isOneMachine: hosts.size === 1 };
}

/** Returns when the node has tested and connected the model. `signal` ends the wait, but not the test. */
export async function connectModel(wanted: ConnectLanguageModel, signal: AbortSignal): Promise<void> {
  let { trial } = await write<LanguageModelStatus>({ subject: "model", request: { method: "POST", path: "/language-models", body: wanted }, isNew: true, preview: false });
  while (trial) {
    if (trial.problem) throw new ProblemError(trial.problem.status, trial.problem.detail, trial.problem.code);
    await new Promise((resolve) => setTimeout(resolve, TRIAL_POLL_MS));
    trial = (await get<LanguageModelStatus>("/language-model", {}, { signal })).trial;
  }
}
