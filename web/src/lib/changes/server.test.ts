import { expect, it } from "vitest";
import type { ServerDetail } from "../types";
import { serverFields, serverPatch, showServerValue } from "./server";

const fieldsOf = (operation: Partial<ServerDetail["operation"]>) => serverFields({ title: "", description: "", labels: [], owner: "", operation } as unknown as ServerDetail);
const process = fieldsOf({ transport: { type: "stdio", command: "a", env: { KEPT: "${secret:k}", GONE: "${secret:g}" } }, tool_timeouts_ms: { slow: 9 }, sandbox: { allow_read: ["/a"] } });

it("sends only what differs", () => {
  expect(serverPatch({ ...process, description: "new" }, process)).toEqual({ description: "new" });
  const wanted = { ...process, command: ["b", "c"], env: { KEPT: "${secret:k}", NEW: "v" }, tool_timeouts_ms: { quick: 1 }, sandbox: null };
  expect(serverPatch(wanted, process)).toEqual({ command: "b", args: ["c"], env: { GONE: null, NEW: "v" }, tool_timeouts_ms: { slow: 0, quick: 1 }, sandbox: { enabled: false } });
});

it("replaces the permissions of a sandbox", () => {
  const sandbox = { allow_read: ["/b"], allow_write: [], allow_hosts: [] };
  expect(serverPatch({ ...process, sandbox }, process)).toEqual({ sandbox: { ...sandbox, disallow: ["/a"] } });
});

it("changes the URL of a gRPC service as such", () => {
  const service = fieldsOf({ transport: { type: "grpc", url: "http://a" } });
  expect(serverPatch({ ...service, url: "http://b" }, service)).toEqual({ grpc: { url: "http://b" } });
});

it("shows no entered credential in a conflict", () => {
  for (const field of ["env", "headers", "security"]) expect(showServerValue([field, "TOKEN"], "s3cret")).toBe("a hidden value");
});
