// The form of the settings that say on which nodes a process may run. Pure.
import type { Operation } from "../types";

type Settings = Pick<Operation, "on" | "stateless" | "replicas">;
export type PlacementForm = { on: string; stateless: boolean; replicas: number | null };

export function placementFormOf({ on, stateless = false, replicas }: Settings = {}): PlacementForm {
  return { on: on ?? "", stateless, replicas: replicas ?? null };
}

/** The fields of a request that turn the saved settings into those of `form`. */
export function placementChange(form: PlacementForm, saved: Settings = {}): Settings {
  const on = form.on.trim();
  // The field is hidden unless the server is stateless.
  const replicas = form.stateless ? (form.replicas ?? 1) : 1;
  return {
    ...(on !== (saved.on ?? "") && { on }),
    ...(form.stateless !== (saved.stateless ?? false) && { stateless: form.stateless }),
    ...(replicas !== (saved.replicas ?? 1) && { replicas }),
  };
}
