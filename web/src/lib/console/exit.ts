// Exit reasons of actors as text. Pure.
import type { ExitReason } from "$lib/types";

const WORDS = {
  normal: "finished",
  drained: "drained",
  restart_requested: "restarted on request",
  shutdown: "stopped on request",
  killed: "killed",
  failed: "failed",
  panicked: "panicked",
  start_failed: "could not start",
};

export function exitInWords(reason: ExitReason): string {
  if (reason.kind === "restart_intensity_exceeded") return `stopped because ${reason.child} failed too often (last failure: ${exitInWords(reason.reason)})`;
  return "error" in reason ? `${WORDS[reason.kind]}: ${reason.error}` : WORDS[reason.kind];
}
