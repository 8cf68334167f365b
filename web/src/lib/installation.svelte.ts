// Installations of models that are in progress. They belong to no component, because the nodes stop their downloads when the request
// ends, and a person may ask a question or open another page meanwhile.
import { SvelteMap } from "svelte/reactivity";
import { downloadedShare, install, obstacles } from "./models";
import { toasts } from "./toasts.svelte";
import type { ModelFeature, NodeModels } from "./types";
import { speech } from "./voice/available.svelte";

export const installations = new SvelteMap<ModelFeature, Installation>();

export class Installation {
  /** The latest status of each node. */
  nodes = $state.raw<NodeModels[]>([]);
  /** Why the request has failed. The failure of one node is in its status. */
  error: Error | null = null;
  /** The components that show this installation. Without one, a toast tells the result. */
  readonly onended = new Set<() => void>();
  readonly #before: NodeModels[];

  constructor(before: NodeModels[]) {
    this.#before = before;
    this.nodes = before;
  }

  get downloadedShare(): number {
    return downloadedShare(this.#before, this.nodes);
  }

  get isComplete(): boolean {
    return !this.error && this.nodes.every(({ status }) => status.state === "ready");
  }

  async run(feature: ModelFeature): Promise<void> {
    installations.set(feature, this);
    const reported = new Set<string>();
    try {
      await install(feature, (node) => {
        reported.add(node.id);
        this.nodes = [...this.nodes.filter(({ id }) => id !== node.id), node].sort((one, other) => one.name.localeCompare(other.name));
      });
      // Every member reports, so the other nodes have left the cluster.
      if (reported.size > 0) this.nodes = this.nodes.filter(({ id }) => reported.has(id));
    } catch (reason) {
      this.error = reason as Error;
    }
    if (this.onended.size === 0) this.#toast();
    for (const ended of [...this.onended]) ended();
    installations.delete(feature);
    await speech.look();
  }

  #toast(): void {
    if (this.isComplete) toasts.ok("The models are installed");
    else toasts.failed("Not installed on every node", this.error ?? obstacles(this.nodes).join("; "));
  }
}
