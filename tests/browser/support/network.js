// A network between nodes on one machine, in which a test can cut the link between two of them.
import { once } from "node:events";
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { connect, createServer } from "node:net";

/** Whether a process has opened the connection that comes from this port. */
function hasOpened(pid, port) {
  const address = `0100007F:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  const sockets = readFileSync("/proc/net/tcp", "utf8").split("\n").map((line) => line.trim().split(/\s+/));
  const links = sockets.filter((fields) => fields[1] === address).map((fields) => `socket:[${fields[9]}]`);
  return readdirSync(`/proc/${pid}/fd`).some((file) => {
    try {
      return links.includes(readlinkSync(`/proc/${pid}/fd/${file}`));
    } catch {
      return false; // closed meanwhile
    }
  });
}

/** Stands before a node's cluster port. The node advertises `address`. */
export async function startRelay(targetPort) {
  const open = new Set();
  let refusedPid = null;
  const server = createServer((incoming) => {
    incoming.on("error", () => {});
    if (refusedPid && hasOpened(refusedPid, incoming.remotePort)) return incoming.destroy();
    const outgoing = connect(targetPort, "127.0.0.1").on("error", () => {});
    open.add(incoming);
    for (const [from, to] of [[incoming, outgoing], [outgoing, incoming]]) from.setNoDelay().on("close", () => to.destroy()).pipe(to);
    incoming.on("close", () => open.delete(incoming));
  }).unref();
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    address: `127.0.0.1:${server.address().port}`,
    /** Ends and refuses the connections of one process; `null` admits all again. */
    refuse(pid) {
      refusedPid = pid;
      for (const socket of open) if (pid && hasOpened(pid, socket.remotePort)) socket.destroy();
    },
  };
}
