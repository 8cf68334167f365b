import { expect, test } from "vitest";
import type { ClusterMap, MapLink, Overview } from "$lib/types";
import { modelOf, namedMarks } from "./model";

const figures = { uptime_ms: 1, sessions: 0, conversations: 0, actors: 1 };
const report = (links: MapLink[], personal_connections = {}) => ({ links, personal_connections, internal_actors: 1, internal_problems: 0 });
const overview: Overview = {
  nodes: ["a", "b", "c", "d"].map((id) => ({ id, name: id, state: "up", is_leader: id === "a", is_self: id === "a", figures: id < "c" ? figures : null })),
  servers: ["files", "mute", "search", "web"].map((name) => ({ name, status: "online" })),
  warnings: [],
};
const map: ClusterMap = {
  nodes: [
    { id: "a", is_voter: true, report: report([{ node: "b", is_up: true, round_trip_us: 300 }, { node: "c", is_up: false, round_trip_us: 200 }], { files: 2, web: 1 }) },
    { id: "b", is_voter: true, report: report([{ node: "a", is_up: true, round_trip_us: 500 }, { node: "c", is_up: true }], { files: 1 }) },
    { id: "c", is_voter: true },
    { id: "d", is_voter: false },
  ],
  servers: [
    { name: "files", is_process: true, nodes: ["a"] },
    { name: "mute", is_process: true, nodes: ["c"] },
    { name: "search", is_process: true, nodes: ["a", "b"] },
    { name: "web", is_process: false, nodes: [] },
  ],
  traffic: [
    { node: "a", server: "search", calls: 2, failed: 0 },
    { node: "b", server: "search", calls: 5, failed: 1 },
  ],
  other_calls: 0,
  traffic_since: "2027-01-01T00:00:00Z",
};
const model = modelOf(overview, map);

test("a link is cut if one end says so, and unknown if both ends are silent", () => {
  const links = Object.fromEntries(model.links.map(({ key, state, roundTripUs }) => [key, [state, roundTripUs]]));
  expect(links).toMatchObject({ "a b": ["up", 500], "a c": ["cut", null], "b c": ["up", null], "c d": ["unknown", null] });
});

test("a server has a mark at each replica and with each node's people, and one outside if it has a URL", () => {
  expect(model.areas.map(({ marks }) => marks.map(({ server }) => server))).toEqual([["files", "search"], ["files", "search"], ["mute"], []]);
  expect(model.areas[1]?.marks).toMatchObject([{ personal: 1, replicas: 1 }, { calls: 7, replicas: 2 }]);
  expect(model.outside).toMatchObject([{ server: "web", personal: 1 }]);
  expect(model.areas.map(({ personalProcesses }) => personalProcesses)).toEqual([2, 1, 0, 0]);
});

test("a server on a silent node is not shown as online", () => {
  expect(model.areas[2]?.marks[0]?.status).toBe("unknown");
});

test("too many marks leave out the quiet and healthy ones", () => {
  const marks = model.areas.flatMap(({ marks }) => marks).filter(({ key }) => key.endsWith(" 0"));
  const names = (limit: number, urgent = "") => namedMarks(marks, limit, ({ server }) => server === urgent).map(({ server }) => server);
  expect([names(1), names(2), names(1, "files")]).toEqual([["mute"], ["search", "mute"], ["files"]]);
});
