// A real nginx with TLS in front of a node, configured as docs/production.md shows.
import { execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { eventually } from "./node.js";

const PAGE = resolve(import.meta.dirname, "../../../docs/production.md");
const PROGRAM = ["/usr/sbin/nginx", "/usr/bin/nginx", "/usr/local/sbin/nginx"].find(existsSync);

/** Lets Chromium find the hosts of the documentation on this machine. */
export const RESOLVER = "--host-resolver-rules=MAP *.example.org 127.0.0.1, MAP example.org 127.0.0.1";

/** The two blocks of the documentation: a `server`, and a `location` for a path. */
function documented() {
  return [...readFileSync(PAGE, "utf8").matchAll(/```nginx\n(.*?)```/gs)].map((match) => match[1]);
}

export class Nginx {
  /** Listens on `port`; `host` is the name of the public address, and `removesPath` says whether the node sees the path. */
  static async start({ port, nodePort, host, removesPath = false }) {
    const folder = mkdtempSync(join(tmpdir(), "troupe-nginx-"));
    const [server, location] = documented();
    const subject = ["-subj", `/CN=${host}`, "-addext", `subjectAltName=DNS:${host}`];
    const files = ["-keyout", join(folder, "key.pem"), "-out", join(folder, "cert.pem")];
    execFileSync("openssl", ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", ...subject, ...files], { stdio: "ignore" });
    const withPath = server.replace("troupe.example.org", host).replace(/ {2}location .*\n}/s, `${location}}`);
    const block = (server.includes(` ${host};`) ? server : withPath)
      .replace("listen 443", `listen 127.0.0.1:${port}`)
      .replace("127.0.0.1:7500", `127.0.0.1:${nodePort}${removesPath ? "/" : ""}`)
      .replace(/(cert|key)\.pem/g, (file) => join(folder, file));
    const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${join(folder, kind)};`);
    const http = `access_log off;\n${temporary.join("\n")}\n${block}`;
    const file = join(folder, "nginx.conf");
    writeFileSync(file, `daemon off;\nmaster_process off;\npid ${join(folder, "pid")};\nevents {}\nhttp {\n${http}\n}\n`);
    const nginx = new Nginx();
    nginx.folder = folder;
    nginx.process = spawn(PROGRAM, ["-p", folder, "-c", file, "-e", "stderr"], { stdio: ["ignore", "ignore", "inherit"] });
    await eventually("nginx listening", 60_000, () => accepts(port));
    return nginx;
  }

  stop() {
    this.process.kill("SIGKILL");
    rmSync(this.folder, { recursive: true, force: true });
  }
}

function accepts(port) {
  return new Promise((resolved) => {
    const socket = connect(port, "127.0.0.1");
    socket.once("connect", () => resolved(true)).once("error", () => resolved(false));
    socket.once("connect", () => socket.destroy());
  });
}
