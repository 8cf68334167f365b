// The form of the settings that say on which nodes a process may run, and with how much memory. Pure.
import { changedFields } from "../changes/merge";
import type { Operation } from "../types";

type Settings = Pick<Operation, "on" | "stateless" | "only_caches" | "replicas" | "memory_bytes_max">;
export type PlacementForm = { on: string; stateless: boolean; onlyCaches: boolean; replicas: number | null; memoryMb: number | null };

const MB = 1_000_000;

export function placementFormOf({ on, stateless = false, only_caches = false, replicas, memory_bytes_max }: Settings = {}): PlacementForm {
  return { on: on ?? "", stateless, onlyCaches: only_caches, replicas: replicas ?? null, memoryMb: memory_bytes_max ? memory_bytes_max / MB : null };
}

/** As in a patch, 0 and the empty text stand for the default. */
export function placementFields({ on, stateless, onlyCaches, replicas, memoryMb }: PlacementForm) {
  // The field for replicas is hidden unless the server is stateless.
  return { on: on.trim(), stateless, only_caches: onlyCaches, replicas: stateless ? (replicas ?? 1) : 1, memory_bytes_max: Math.round((memoryMb ?? 0) * MB) };
}

/** The fields of a request for a new server. */
export function placementChange(form: PlacementForm): Settings {
  return changedFields(placementFields(placementFormOf()), placementFields(form));
}
