// Exit reasons of actors as text. Pure.
import type { ExitReason } from "$lib/types";

export function exitInWords(reason: ExitReason): string {
  switch (reason.kind) {
    case "normal":
      return "finished";
    case "drained":
      return "drained";
    case "restart_requested":
      return "restarted on request";
    case "shutdown":
      return "stopped on request";
    case "killed":
      return "killed";
    case "failed":
      return `failed: ${reason.error}`;
    case "panicked":
      return `panicked: ${reason.error}`;
    case "start_failed":
      return `could not start: ${reason.error}`;
    case "restart_intensity_exceeded":
      return `stopped because ${reason.child} failed too often (last failure: ${exitInWords(reason.reason)})`;
  }
}
