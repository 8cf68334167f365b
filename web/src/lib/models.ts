// The models of the node: which are missing for a feature, and installing them.
import { here } from "./address";
import { get, problemOf } from "./api";
import type { Turn } from "./types";
import type { FetchStep } from "./types";
import type { ModelShelf } from "./types";

const RUNTIME = "onnxruntime";
/** What each feature needs. */
export const FEATURES = {
  speech: [RUNTIME, "silero-vad", "moonshine-tiny-en", "hibari"],
  search: [RUNTIME, "minilm-l6-v2"],
  documents: [RUNTIME, "minilm-l6-v2", "ms-marco-minilm-l6-v2"],
  images: [RUNTIME, "pp-ocrv6-small", "vit-base"],
} as const;

/** Whether a reason is the missing model for images. Errors of documents and screens have no code for this reason. */
export const blamesImageModel = (reason: string | null | undefined): boolean => reason?.includes("the model that reads text in images is not installed") ?? false;

/** The feature on whose models an answer depends. */
export function featureOf(turn: Turn): "search" | "documents" | "images" | null {
  const hasCalled = (name: string) => turn.calls.some(({ server, tool }) => server === "troupe" && tool === name);
  if ([turn.problem?.detail, turn.screen?.unread].some(blamesImageModel)) return "images";
  if (hasCalled("search_documents")) return "documents";
  return turn.status === "nothing_fits" || hasCalled("find_tools") ? "search" : null;
}

export type Missing = { names: string[]; bytes: number };

export async function missingFor(feature: keyof typeof FEATURES, signal?: AbortSignal): Promise<Missing> {
  const { models } = await get<ModelShelf>("/models", undefined, { signal });
  const wanted: readonly string[] = FEATURES[feature];
  const missing = models.filter((model) => wanted.includes(model.name) && !model.is_present);
  return { names: missing.map((model) => model.name), bytes: missing.reduce((sum, model) => sum + model.size_bytes, 0) };
}

/** Downloads these models one after the other; `progress` receives the number of downloaded bytes of all models. */
export async function install({ names }: Missing, progress: (bytes: number) => void, signal: AbortSignal): Promise<void> {
  const received = new Map<string, number>();
  for (const name of names) {
    await steps(name, signal, (step) => {
      if (step.state === "failed") throw new Error(step.detail);
      if (step.state !== "fetching") return;
      received.set(`${name}/${step.path}`, step.bytes);
      progress([...received.values()].reduce((sum, bytes) => sum + bytes, 0));
    });
  }
}

async function steps(name: string, signal: AbortSignal, tell: (step: FetchStep) => void): Promise<void> {
  const answer = await fetch(here(`/api/v1/models/${encodeURIComponent(name)}/fetch`), { method: "POST", credentials: "same-origin", signal });
  if (!answer.ok) throw await problemOf(answer);
  let text = "";
  const lines = () => {
    const parts = text.split("\n");
    text = parts.pop() ?? "";
    for (const line of parts) if (line) tell(JSON.parse(line) as FetchStep);
  };
  const reader = answer.body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
    text += part.value;
    lines();
  }
}
