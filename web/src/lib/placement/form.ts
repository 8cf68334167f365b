// The form of the settings that say on which nodes a process may run, and with how much memory. Pure.
import type { Operation } from "../types";

type Settings = Pick<Operation, "on" | "stateless" | "only_caches" | "replicas" | "memory_bytes_max">;
export type PlacementForm = { on: string; stateless: boolean; onlyCaches: boolean; replicas: number | null; memoryMb: number | null };

const MB = 1_000_000;

export function placementFormOf({ on, stateless = false, only_caches = false, replicas, memory_bytes_max }: Settings = {}): PlacementForm {
  return { on: on ?? "", stateless, onlyCaches: only_caches, replicas: replicas ?? null, memoryMb: memory_bytes_max ? memory_bytes_max / MB : null };
}

/** The fields of a request that turn the saved settings into those of `form`. */
export function placementChange(form: PlacementForm, saved: Settings = {}): Settings {
  const on = form.on.trim();
  // The field is hidden unless the server is stateless.
  const replicas = form.stateless ? (form.replicas ?? 1) : 1;
  const memoryBytes = Math.round((form.memoryMb ?? 0) * MB);
  return {
    ...(on !== (saved.on ?? "") && { on }),
    ...(form.stateless !== (saved.stateless ?? false) && { stateless: form.stateless }),
    ...(form.onlyCaches !== (saved.only_caches ?? false) && { only_caches: form.onlyCaches }),
    ...(replicas !== (saved.replicas ?? 1) && { replicas }),
    ...(memoryBytes !== (saved.memory_bytes_max ?? 0) && { memory_bytes_max: memoryBytes }),
  };
}
