import { expect, test } from "vitest";
import { CLOSED, processChange, processFormOf } from "./sandbox";

const saved = () => processFormOf({ ...CLOSED, allow_read: ["/srv/a, b"], allow_hosts: ["example.com"] }, 90_000);

test("an untouched form changes nothing", () => {
  expect(processChange(saved(), saved())).toEqual({});
});

test("edited permissions replace the saved ones", () => {
  const form = { ...saved(), permissions: { read: "", write: " /srv/a, b \r\n\n", host: "example.com" } };
  expect(processChange(form, saved())).toEqual({ sandbox: { allow_read: [], allow_write: ["/srv/a, b"], allow_hosts: ["example.com"], disallow: ["/srv/a, b", "example.com"] } });
});

test("the sandbox and the idle stop can be turned off", () => {
  expect(processChange({ ...saved(), isSandboxed: false, idleMinutes: null }, saved())).toEqual({ sandbox: { enabled: false }, idle_stop_ms: 0 });
});
