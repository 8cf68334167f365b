// The local models of all nodes: which are missing for a feature, and installing them.
import { here } from "./address";
import { get, problemOf } from "./api";
import type { ClusterModels, ModelFeature, NodeModels, Problem, Turn } from "./types";

/** Whether the cause of a problem is the missing model for images. */
export const lacksImageModel = (problem: Problem | null | undefined): boolean => problem?.reason?.kind === "image_model_missing";

/** The feature on whose models an answer depends. */
export function featureOf(turn: Turn): "search" | "documents" | "images" | null {
  const hasCalled = (name: string) => turn.calls.some(({ server, tool }) => server === "troupe" && tool === name);
  if (lacksImageModel(turn.problem) || turn.screen?.unread) return "images";
  if (hasCalled("search_documents")) return "documents";
  return turn.status === "nothing_fits" || hasCalled("find_tools") ? "search" : null;
}

/** `names`: the models that a reachable node lacks. `bytes`: the largest download of one node. */
export type Missing = { names: string[]; bytes: number; nodes: NodeModels[] };

export function missingOn(nodes: NodeModels[]): Missing {
  return {
    names: [...new Set(nodes.flatMap(({ status }) => status.missing))],
    bytes: Math.max(0, ...nodes.map(({ status }) => status.size_bytes)),
    nodes,
  };
}

/** Whether a reachable node can use neither its own models nor those of another node. */
export const isUnavailable = ({ nodes }: Missing): boolean => nodes.some(({ status }) => status.missing.length > 0 && !status.is_available);

export async function missingFor(feature: ModelFeature, signal?: AbortSignal): Promise<Missing> {
  const { nodes } = await get<ClusterModels>("/cluster/models", { feature }, { signal });
  return missingOn(nodes);
}

/** The nodes that cannot use the feature although no download is left to begin or to await, in one sentence for each reason. */
export function obstacles(nodes: NodeModels[]): string[] {
  const namesByReason = new Map<string, string[]>();
  for (const { name, status } of nodes) {
    if (status.detail) namesByReason.set(status.detail, [...(namesByReason.get(status.detail) ?? []), name]);
  }
  return [...namesByReason].map(([reason, names]) => `${names.join(", ")}: ${reason}`);
}

/** How much of the downloads of all nodes has arrived, from 0 to 1. `before`: the nodes before the installation. */
export function downloadedShare(before: NodeModels[], now: NodeModels[]): number {
  let total = 0;
  let received = 0;
  for (const { id, status: wanted } of before) {
    const status = now.find((node) => node.id === id)?.status ?? wanted;
    if (status.detail) continue; // this download has ended without the files
    total += wanted.size_bytes;
    received += status.missing.length === 0 ? wanted.size_bytes : Math.min(status.received_bytes, wanted.size_bytes);
  }
  return total === 0 ? 1 : received / total;
}

/** Has all nodes download and load the models. `report` receives each new status of a node. */
export async function install(feature: ModelFeature, report: (node: NodeModels) => void): Promise<void> {
  const answer = await fetch(here(`/api/v1/cluster/models?feature=${feature}`), { method: "POST", credentials: "same-origin" });
  if (!answer.ok) throw await problemOf(answer);
  let text = "";
  const reader = answer.body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
    const lines = (text + part.value).split("\n");
    text = lines.pop() ?? "";
    for (const line of lines) if (line) report(JSON.parse(line) as NodeModels);
  }
}
