// What the processes of a server use, in words. Pure.
import { duration, size } from "../format";
import type { ServerUsage } from "../types";

export function memoryInWords({ processes, memory_bytes }: ServerUsage): string {
  if (processes === 0) return "none, because no process runs";
  if (memory_bytes == null) return "unknown";
  return processes && processes > 1 ? `${size(memory_bytes)} in ${processes} processes` : size(memory_bytes);
}

export function cpuInWords({ cpu_ms, cpu_percent }: ServerUsage): string {
  if (cpu_ms == null) return "unknown";
  return cpu_percent == null ? duration(cpu_ms) : `${duration(cpu_ms)} in all, now ${cpu_percent}% of a core`;
}

/** For a mark on the map. `all` is absent if the node does not report it. Empty if the server has no process there. */
export function usageOnNode(all: Record<string, ServerUsage> | null | undefined, server: string): string {
  const usage = all && Object.hasOwn(all, server) ? all[server] : undefined;
  if (all && !usage) return "";
  return usage?.memory_bytes == null ? "memory unknown" : `${size(usage.memory_bytes)} · ${usage.cpu_percent}% CPU`;
}
