// Faults that no health check finds.
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { eventually, servers } from "./node.js";

const WAITING_CALLS = 12;

async function repeat(times, call) {
  for (let count = 0; count < times; count++) await call();
}

/** Calls `wait_and_read` of a server with `troubled.py`, and cancels the calls once they wait there. */
export async function giveUpOn(node, server, calls) {
  const call = await node.mcp(node.key);
  const folder = mkdtempSync(join(node.folder, "calls-"));
  const waiting = Array.from({ length: calls }, (_, index) => call(`${server}__wait_and_read`, { folder, name: `${index}` }).catch(String));
  await eventually("the calls at the server", 60_000, () => readdirSync(folder).length === calls);
  // Callers who give up sooner accuse no server.
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  await call.cancelAll();
  await Promise.all(waiting);
}

/** Ends the process of a server with `troubled.py` twice, and returns when the server is failing. */
export async function crashTwice(node, server) {
  const call = await node.mcp(node.key);
  await repeat(2, () => call(`${server}__wait_and_write`, { last_words: "out of memory" }).catch(String));
  await eventually("the failing server", 60_000, async () => (await node.get(`/api/v1/servers/${server}`)).is_failing);
}

/**
 * Causes these faults on running nodes, and returns when the first node warns of all:
 * - `reports/wait_and_read` never answers, and its callers give up.
 * - `billing/list_invoices` fails 20 of 20 calls, while `billing/look_up` answers 100.
 * - `nightly-batch` is past its limit `batch-daily`.
 * - `old-laptop` goes on with a revoked key.
 */
export async function causeFourFaults(nodes) {
  const [first] = nodes;
  for (const name of ["billing", "reports", "wiki"]) await first.addServer(name, servers.troubled, "--sharing", "shared");
  const [keys, calls] = [[], []];
  for (const [index, name] of ["old-laptop", "dashboard", "support-desk", "nightly-batch"].entries()) {
    keys.push(await first.send("POST", "/api/v1/keys", { name, role: "user" }));
    calls.push(await nodes[index % nodes.length].mcp(keys[index].key));
  }
  const [laptop, dashboard, desk, batch] = calls;
  await first.send("PUT", "/api/v1/limits/batch-daily", { calls: 5, per: "day", key: "nightly-batch" });

  const folder = mkdtempSync(join(first.folder, "calls-"));
  const waiting = Array.from({ length: WAITING_CALLS }, (_, index) => dashboard("reports__wait_and_read", { folder, name: `${index}` }).catch(String));
  await eventually("the calls at the server", 60_000, () => readdirSync(folder).length === WAITING_CALLS);

  await repeat(100, () => desk("billing__look_up"));
  await repeat(20, () => desk("billing__list_invoices", { all: true }));
  await repeat(60, () => batch("wiki__look_up"));

  assert.match(await laptop("wiki__look_up"), /"done"/);
  await first.send("DELETE", `/api/v1/keys/${keys[0].id}`);
  await repeat(50, () => laptop("wiki__look_up"));

  await dashboard.cancelAll();
  await Promise.all(waiting);
  await eventually("the four warnings", 120_000, async () => {
    const named = (await first.get("/api/v1/overview")).warnings.flatMap(({ tool, clients = [] }) => [tool, ...clients]);
    return ["wait_and_read", "list_invoices", "nightly-batch", "old-laptop"].every((name) => named.includes(name));
  });
}
