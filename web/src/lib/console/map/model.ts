// What the map shows, from the overview and the map's own route. Pure.
import { usageOnNode } from "$lib/placement/usage";
import { statusOf } from "$lib/registry";
import type { ClusterMap, MapNodeReport, NodeOverview, Overview } from "$lib/types";

/** A server at one place. It has a mark on the node of each replica, and on each node with processes of its people. */
export type Mark = {
  /** Stays the same when the server moves. */
  key: string;
  server: string;
  /** `null` for a URL, and for a process without a node. */
  node: string | null;
  isProcess: boolean;
  /** `online`, or what is wrong. */
  status: string;
  /** Those of the whole server: the history does not say which replica has answered. */
  calls: number;
  medianMs: number | null;
  replicas: number;
  personal: number;
  /** Memory and CPU on this node, in words; empty without a process. */
  usage: string;
};

export type Area = NodeOverview & {
  role: "leader" | "voter" | "learner";
  zone: string | null;
  report: MapNodeReport | null;
  /** The calls that the node has received. */
  calls: number;
  personalProcesses: number;
  marks: Mark[];
};

export type Link = { key: string; from: string; to: string; state: "up" | "cut" | "unknown"; roundTripUs: number | null };
export type Flow = { key: string; node: string; server: string; calls: number; failed: number };
export type MapModel = { areas: Area[]; outside: Mark[]; links: Link[]; flows: Flow[] };
export type Selection = { kind: "node" | "server"; name: string };

export function modelOf(overview: Overview, map: ClusterMap): MapModel {
  const flows = map.traffic.map((route) => ({ ...route, key: `${route.node} ${route.server}` })).sort((a, b) => b.calls - a.calls);
  const marks = marksOf(overview, map);
  const processes = new Set(map.servers.filter(({ is_process }) => is_process).map(({ name }) => name));
  const areas: Area[] = [];
  for (const { id, is_voter, zone, report } of map.nodes) {
    const node = overview.nodes.find((node) => node.id === id);
    if (!node) continue;
    const personal = Object.entries(report?.personal_connections ?? {}).filter(([server]) => processes.has(server));
    areas.push({
      ...node,
      role: node.is_leader ? "leader" : is_voter ? "voter" : "learner",
      zone: zone ?? null,
      report: report ?? null,
      calls: sum(flows.filter((flow) => flow.node === id).map(({ calls }) => calls)),
      personalProcesses: sum(personal.map(([, count]) => count)),
      marks: marks.filter((mark) => mark.node === id),
    });
  }
  const outside = marks.filter(({ node }) => !areas.some(({ id }) => id === node));
  return { areas, outside, links: linksOf(areas), flows };
}

function sum(numbers: number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

function marksOf(overview: Overview, map: ClusterMap): Mark[] {
  const statuses = new Map(overview.servers.map((server) => [server.name, statusOf(server)]));
  const slow = new Set(overview.warnings.filter(({ code }) => code === "calls_slow").map(({ subject }) => subject));
  const erring = new Set(overview.warnings.filter(({ code, severity }) => code === "calls_failing" && severity === "warning").map(({ subject }) => subject));
  // A suspended actor notices no end of its process, and starts none.
  const suspended = new Set(overview.warnings.filter(({ code }) => code === "suspended").map(({ subject }) => subject?.match(/^node\/upstreams\/([^@/]+)/)?.[1]));
  const silent = new Set(overview.nodes.filter(({ figures }) => !figures).map(({ id }) => id));
  const calls = new Map<string, number>();
  for (const route of map.traffic) calls.set(route.server, (calls.get(route.server) ?? 0) + route.calls);

  function statusAt(server: string, node: string | null): string {
    const status = statuses.get(server) ?? "unknown";
    if (status !== "online") return status;
    if (node && silent.has(node)) return "unknown";
    if (suspended.has(server)) return "suspended";
    return erring.has(server) ? "errors" : slow.has(server) ? "slow" : status;
  }

  const usages = new Map(map.nodes.map(({ id, report }) => [id, report?.usage]));

  return map.servers.flatMap(({ name, is_process, nodes, median_ms }) => {
    const replicas = new Set(nodes);
    const withPeople = map.nodes.filter(({ report }) => is_process && report?.personal_connections[name]).map(({ id }) => id);
    const places = replicas.size > 0 ? [...new Set([...nodes, ...withPeople])] : [null];
    const personalAt = (node: string | null) => sum(map.nodes.filter(({ id }) => !node || id === node).map(({ report }) => report?.personal_connections[name] ?? 0));
    return places.map((node, index) => ({ key: `${name} ${index}`, server: name, node, isProcess: is_process, status: statusAt(name, node), calls: calls.get(name) ?? 0, medianMs: median_ms ?? null, replicas: Math.max(replicas.size, 1), personal: personalAt(node), usage: node ? usageOnNode(usages.get(node), name) : "" }));
  });
}

/** One end that has no connection makes a link cut. */
function linksOf(areas: Area[]): Link[] {
  const seenBy = (own: Area, other: Area) => own.report?.links.find(({ node }) => node === other.id) ?? [];
  return areas.flatMap((from, index) =>
    areas.slice(index + 1).map((to): Link => {
      const ends = [seenBy(from, to), seenBy(to, from)].flat();
      const state = ends.length === 0 ? "unknown" : ends.every(({ is_up }) => is_up) ? "up" : "cut";
      const times = ends.flatMap(({ round_trip_us }) => round_trip_us ?? []);
      return { key: `${from.id} ${to.id}`, from: from.id, to: to.id, state, roundTripUs: state === "up" && times.length > 0 ? Math.max(...times) : null };
    }),
  );
}

/** At most `limit` marks, in their order: the urgent ones, then those with trouble, then the busiest. */
export function namedMarks(marks: Mark[], limit: number, isUrgent: (mark: Mark) => boolean): Mark[] {
  const rank = (mark: Mark) => (isUrgent(mark) ? 2 : 0) + (mark.status === "online" ? 0 : 1);
  const chosen = new Set([...marks].sort((a, b) => rank(b) - rank(a) || b.calls - a.calls).slice(0, limit));
  return marks.filter((mark) => chosen.has(mark));
}

/** The selection in an address, such as `server:time`. */
export function selectionOf(text: string): Selection | null {
  const [, kind, name] = text.match(/^(node|server):(.+)$/) ?? [];
  return name && (kind === "node" || kind === "server") ? { kind, name } : null;
}
