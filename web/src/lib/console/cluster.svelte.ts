// The nodes, servers and warnings of the whole cluster. The status strip keeps them up to date for every page of an operator.
import { get, isForbidden } from "$lib/api";
import { now } from "$lib/clock.svelte";
import { poll } from "$lib/poll";
import { statusOf } from "$lib/registry";
import { Resource } from "$lib/resource.svelte";
import type { NodeOverview, Overview, ServerSummary } from "$lib/types";

const POLL_MS = 1_000;
const OLD_FROM_MS = 3_000;
const SAMPLES_MAX = 5;

class Cluster extends Resource<Overview> {
  #samples: NodeOverview[][] = [];

  readonly nodes = $derived(this.data?.nodes ?? []);
  readonly servers = $derived(new Map(this.data?.servers.map((server) => [server.name, server])));
  readonly several = $derived(this.nodes.length > 1);
  readonly self = $derived(this.nodes.find((node) => node.is_self));
  /** Notes are no warnings, but a suspended actor waits for a person. */
  readonly warnings = $derived((this.data?.warnings ?? []).filter(({ severity, code }) => severity !== "info" || code === "suspended"));
  /** Notes about calls: mistakes of clients, and remedies that wait for the next call. */
  readonly notes = $derived((this.data?.warnings ?? []).filter(({ severity, id }) => severity === "info" && id));
  readonly isOld = $derived(this.data !== undefined && !isForbidden(this.error) && (this.error !== null || now() - this.loadedAt > OLD_FROM_MS));

  read = (): void => {
    void this.load(async (signal) => {
      const overview = await get<Overview>("/overview", undefined, { signal });
      this.#samples = [...this.#samples, overview.nodes].slice(-SAMPLES_MAX);
      return overview;
    });
  };

  /** Reads until the returned function is called. */
  watch(): () => void {
    this.read();
    const stop = poll(POLL_MS, this.read, this);
    return () => {
      stop();
      this.clear();
    };
  }

  nameOf(node: string | null | undefined): string {
    return this.nodes.find(({ id }) => id === node)?.name ?? node ?? "";
  }

  /** The name of a node in a record of the past, which may have left since. */
  formerNameOf(node: string | null | undefined): string {
    const name = this.nameOf(node);
    return this.data && name === node ? `a removed node (…${name.slice(-6)})` : name;
  }

  /** The state of a server that was read earlier. No event tells that its calls fail, but the overview does. */
  stateOf(server: ServerSummary): string {
    return statusOf({ ...server, is_failing: (this.servers.get(server.name) ?? server).is_failing });
  }

  /** The use of one processor in the last seconds, in words. */
  cpuOf({ id, figures }: NodeOverview): string {
    const before = this.#samples[0]?.find((node) => node.id === id)?.figures;
    if (figures?.cpu_seconds == null || before?.cpu_seconds == null || figures.uptime_ms <= before.uptime_ms) return "–";
    return `${Math.round((1e5 * (figures.cpu_seconds - before.cpu_seconds)) / (figures.uptime_ms - before.uptime_ms))}\u00a0%`;
  }
}

export const cluster = new Cluster();
