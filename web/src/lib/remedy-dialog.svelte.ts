// The open dialog of a remedy. The shell shows it, because a warning or an error can end while a person types.
import type { Remedy } from "./types";

export type RemedyDialog = { remedy: Remedy; server: string; onsaved: () => void };

class OpenDialog {
  current = $state.raw<RemedyDialog | null>(null);
}

export const remedyDialog = new OpenDialog();
