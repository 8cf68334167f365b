import { isForbidden } from "./api";
import { poll } from "./poll";
import { owned, type Resource } from "./resource.svelte";

/** The live connection has no events for most of the setup. */
export const FOLLOW_MS = 5_000;

/** A resource of a component: read again at an interval, and whenever state changes that `read` uses before it waits. */
export function polled<T>(everyMs: number | (() => number | null), read: (signal: AbortSignal) => Promise<T>): Resource<T> & { read: () => void } {
  const resource = owned<T>();
  const again = () => void resource.load(read);
  $effect(() => {
    again();
    const ms = typeof everyMs === "number" ? everyMs : everyMs();
    if (ms !== null) return poll(ms, again, resource);
  });
  return Object.assign(resource, { read: again });
}

/** A resource that follows the changes of other people. Equal data keeps its identity, so that nothing is drawn or requested again. */
export function followed<T>(read: (signal: AbortSignal) => Promise<T>): Resource<T> & { read: () => void } {
  const resource = polled<T>(FOLLOW_MS, async (signal): Promise<T> => {
    try {
      const data = await read(signal);
      return JSON.stringify(data) === JSON.stringify(resource.data) ? (resource.data as T) : data;
    } catch (error) {
      // The page then shows the refusal in place of old data.
      if (isForbidden(error)) resource.data = undefined;
      throw error;
    }
  });
  return resource;
}
