//! The real parts that tests run against: MCP servers, clients, other programs and models.
//!
//! `tests/setup` fetches them into `tests/.cache`. A part that cannot be had on this machine has a note in
//! `tests/.cache/skipped`; only then, and never when `CI=true`, a test may leave it out, and it says so. A part that
//! is neither there nor noted fails the test: nothing passes in silence because it was absent.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// A command line: program first.
pub type CommandLine = Vec<String>;

fn tests_folder() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn cache() -> PathBuf {
    tests_folder().join(".cache")
}

fn note(part: &str) -> PathBuf {
    cache().join("skipped").join(part)
}

/// The path of a fetched file, or `None` after saying that the calling test is skipped.
fn fetched(part: &str, relative: &str) -> Option<PathBuf> {
    let path = cache().join(relative);
    // Files of a skipped part may be there, from another part or an earlier version.
    if path.exists() && !note(part).exists() {
        return Some(path);
    }
    leave_out(part, &format!("{} is not set up", path.display()));
    None
}

/// Says that the calling test is left out for want of this part, which `tests/setup` has noted; panics if it has not, and
/// in CI.
pub(crate) fn leave_out(part: &str, missing: &str) {
    match std::fs::read_to_string(note(part)) {
        Ok(reason) if !is_ci() => skipped(&format!("{part}: {}", reason.trim())),
        _ => panic!("{missing}: run tests/setup {part}"),
    }
}

fn is_ci() -> bool {
    std::env::var("CI").is_ok_and(|value| value == "true")
}

/// Says on the terminal, past the test runner's capture, that the running test is left out.
fn skipped(reason: &str) {
    use std::io::Write;
    let test = std::thread::current().name().unwrap_or("a test").to_owned();
    let _ = writeln!(std::io::stderr().lock(), "SKIPPED {test}: {reason}");
}

fn command(part: &str, program: &str, arguments: &[&str]) -> Option<CommandLine> {
    let program = fetched(part, program)?;
    let mut line = vec![program.display().to_string()];
    line.extend(arguments.iter().map(|argument| (*argument).to_owned()));
    Some(line)
}

/// `llama-server` with the small language model, on this port of 127.0.0.1.
pub fn llama_server(port: u16) -> Option<CommandLine> {
    let model = fetched("planner", "models/qwen2.5-coder-0.5b-instruct-q4_k_m.gguf")?;
    let model = model.display().to_string();
    let port = port.to_string();
    let arguments = [
        "--model",
        &model,
        "--port",
        &port,
        "--jinja",
        "--ctx-size",
        "16384",
        // Several threads wait for each other, which takes minutes on a busy machine.
        "--threads",
        "1",
        "--parallel",
        "1",
    ];
    command("llama", "llama/bin/llama-server", &arguments)
}

/// llama.cpp's server with Granite 4.0 350M.
pub fn granite_server(port: u16) -> Option<CommandLine> {
    let model = fetched("granite", "granite/granite.gguf")?.display().to_string();
    let port = port.to_string();
    command(
        "llama",
        "llama/bin/llama-server",
        &[
            "--model",
            &model,
            "--port",
            &port,
            "--jinja",
            "--ctx-size",
            "32768",
            "--parallel",
            "1",
        ],
    )
}

/// `mcp-server-time`: dual-era, 2 tools.
pub fn time() -> Option<CommandLine> {
    command("pypi", "pypi/bin/mcp-server-time", &["--local-timezone", "UTC"])
}

/// `mcp-server-git` on the given repository: dual-era, 12 tools.
pub fn git(repository: &Path) -> Option<CommandLine> {
    command(
        "pypi",
        "pypi/bin/mcp-server-git",
        &["--repository", &repository.display().to_string()],
    )
}

/// `mcp-server-sqlite` on the given database file: legacy, 6 tools.
pub fn sqlite(file: &Path) -> Option<CommandLine> {
    command(
        "pypi",
        "pypi-sqlite/bin/mcp-server-sqlite",
        &["--db-path", &file.display().to_string()],
    )
}

/// The folder with the programs `mcp-server-fetch`, `uv` and `uvx`, if this machine can run a sandbox.
pub fn sandbox() -> Option<PathBuf> {
    fetched("sandbox", "sandbox/bin")
}

/// The folder with the programs that recipes need: a newer Python, Redis and PostgreSQL.
pub fn catalog() -> Option<PathBuf> {
    fetched("catalog", "catalog/bin")
}

/// npm `server-everything` on stdio: legacy, 16 tools.
pub fn everything() -> Option<CommandLine> {
    command("npm", "npm/node_modules/.bin/mcp-server-everything", &["stdio"])
}

/// npm `server-everything` over streamable HTTP; it listens on the port in its environment variable `PORT`.
pub fn everything_http() -> Option<CommandLine> {
    command(
        "npm",
        "npm/node_modules/.bin/mcp-server-everything",
        &["streamableHttp"],
    )
}

/// npm `server-everything` over HTTP with server-sent events, on `/sse`; it listens on the port in `PORT`.
pub fn everything_sse() -> Option<CommandLine> {
    command("npm", "npm/node_modules/.bin/mcp-server-everything", &["sse"])
}

/// npm `server-filesystem` on the given folder: legacy, 14 tools.
pub fn filesystem(folder: &Path) -> Option<CommandLine> {
    command(
        "npm",
        "npm/node_modules/.bin/mcp-server-filesystem",
        &[&folder.display().to_string()],
    )
}

/// npm `server-memory`, which keeps its graph in the file named by `MEMORY_FILE_PATH`: legacy, 9 tools.
pub fn memory() -> Option<CommandLine> {
    command("npm", "npm/node_modules/.bin/mcp-server-memory", &[])
}

/// The MCP server for Apache ECharts.
pub fn charts() -> Option<CommandLine> {
    command("npm", "npm/node_modules/.bin/mcp-echarts", &[])
}

/// The folder with the npm packages, which a sandbox has to allow for the servers that a shell starts.
pub fn npm_packages() -> Option<PathBuf> {
    fetched("npm", "npm")
}

/// npm `server-memory` with its graph in `memory.jsonl` in whatever `HOME` it gets.
pub fn memory_in_home() -> Option<CommandLine> {
    let script = r#"export MEMORY_FILE_PATH="$HOME/memory.jsonl"; exec "$0" "$1""#;
    through_shell(script, "npm/node_modules/.bin/mcp-server-memory")
}

/// npm `server-filesystem` on whatever `HOME` it gets.
pub fn filesystem_in_home() -> Option<CommandLine> {
    let script = r#"exec "$0" "$1" "$HOME""#;
    through_shell(script, "npm/node_modules/.bin/mcp-server-filesystem")
}

/// A shell script that gets Node.js as `$0`, and a server of the npm packages as `$1`.
fn through_shell(script: &str, server: &str) -> Option<CommandLine> {
    let mut line = ["sh", "-c", script].map(str::to_owned).to_vec();
    line.extend(node_script(server, &[])?);
    Some(line)
}

/// The MCP inspector's command line.
pub fn inspector() -> Option<CommandLine> {
    node_script("npm/node_modules/.bin/mcp-inspector", &["--cli"])
}

/// A client on the Python SDK 1.x, which `mcp-server-sqlite` needs too.
pub fn python_1() -> Option<CommandLine> {
    command("pypi", "pypi-sqlite/bin/python", &[&client("python_1.py")])
}

/// A client on the Python SDK 1.x that calls tools in one session.
pub fn python_1_calls() -> Option<CommandLine> {
    command("pypi", "pypi-sqlite/bin/python", &[&client("python_1_calls.py")])
}

/// A client on the Python SDK 2.x, which speaks both eras.
pub fn python_2() -> Option<CommandLine> {
    command("pypi", "pypi/bin/python", &[&client("python_2.py")])
}

/// A server on the Python SDK 2.x and uvicorn.
pub fn uvicorn(port: u16) -> Option<CommandLine> {
    let script = tests_folder().join("servers/idle.py").display().to_string();
    command("pypi", "pypi/bin/python", &[&script, &port.to_string()])
}

/// A client on the TypeScript SDK, which speaks both eras.
pub fn typescript() -> Option<CommandLine> {
    npm_script("clients/typescript.mjs")
}

/// A client on the TypeScript SDK with a timeout of 2 s. `mode` is `1` for the SDK 1.x, or else `legacy` or `modern`.
pub fn impatient_typescript(mode: &str) -> Option<CommandLine> {
    let mut line = npm_script("clients/impatient.mjs")?;
    line.push(mode.to_owned());
    Some(line)
}

/// The same on the Python SDK.
pub fn impatient_python(mode: &str) -> Option<CommandLine> {
    let environment = if mode == "1" { "pypi-sqlite" } else { "pypi" };
    let python = format!("{environment}/bin/python");
    command("pypi", &python, &[&client("impatient.py"), mode])
}

/// A server on the TypeScript SDK with an e-mail address in every kind of text, and a client that prints these texts.
pub fn contacts() -> Option<(CommandLine, CommandLine)> {
    npm_script("servers/contacts.mjs").zip(npm_script("clients/contacts.mjs"))
}

/// The server `tests/servers/NAME.mjs`, on the TypeScript SDK.
pub fn script(name: &str) -> Option<CommandLine> {
    npm_script(&format!("servers/{name}.mjs"))
}

/// A script at `path` that runs a command. For a server whose files all nodes of a test share: as arguments, they would bind it.
pub fn as_script(path: &Path, line: &[String]) -> CommandLine {
    let script = format!("exec '{}' \"$@\"\n", line.join("' '"));
    std::fs::write(path, script).expect("a script");
    vec!["sh".to_owned(), path.display().to_string()]
}

/// The server in this file below `tests/servers`, on the Python SDK 2.x.
pub fn python_server(file: &str) -> Option<CommandLine> {
    let script = tests_folder().join("servers").join(file).display().to_string();
    command("pypi", "pypi/bin/python", &[&script])
}

/// The server in this file below `tests/servers`, on FastMCP 3 or 4.
pub fn fastmcp(version: u8, file: &str) -> Option<CommandLine> {
    let script = tests_folder().join("servers").join(file).display().to_string();
    command("fastmcp", &format!("fastmcp{version}/bin/python"), &[&script])
}

/// Claude Code. Without its install script, the package's launcher starts the program for this platform.
pub fn claude_code() -> Option<CommandLine> {
    npm_program("claude", "@anthropic-ai/claude-code/cli-wrapper.cjs")
}

pub fn codex() -> Option<CommandLine> {
    npm_program("agents", ".bin/codex")
}

pub fn gemini_cli() -> Option<CommandLine> {
    npm_program("agents", ".bin/gemini")
}

/// A script among the npm packages of another part than `npm`.
fn npm_program(part: &str, script: &str) -> Option<CommandLine> {
    let script = fetched(part, &format!("{part}/node_modules/{script}"))?;
    Some(with_node_js(&script, &[]))
}

/// The MCP client of the AI SDK.
pub fn ai_sdk() -> Option<CommandLine> {
    fetched("npm", "npm/node_modules/@ai-sdk/mcp/package.json")?;
    npm_script("clients/ai_sdk.mjs")
}

/// `mcp-remote`, with which clients that start a command reach a server over HTTP.
pub fn mcp_remote() -> Option<CommandLine> {
    node_script("npm/node_modules/.bin/mcp-remote", &[])
}

/// A client with this Python library: `fastmcp`, `pydantic-ai`, `openai-agents` or `langchain`.
pub fn framework(library: &str) -> Option<CommandLine> {
    let environment = if library == "langchain" {
        "langchain"
    } else {
        "frameworks"
    };
    let python = format!("{environment}/bin/python");
    command("frameworks", &python, &[&client("frameworks/main.py"), library])
}

/// One that has no key and logs in.
pub fn oauth_client() -> Option<CommandLine> {
    npm_script("clients/oauth.mjs")
}

/// An authorization server at which everybody may log in.
pub fn authorization(port: u16) -> Option<CommandLine> {
    let mut line = npm_script("servers/authorization.mjs")?;
    line.push(port.to_string());
    Some(line)
}

/// One of the test scripts, with the folder of the npm packages as its argument.
fn npm_script(script: &str) -> Option<CommandLine> {
    fetched(
        "npm",
        "npm/node_modules/@modelcontextprotocol/client/package.json",
    )?;
    let mut line = with_node_js(&tests_folder().join(script), &[]);
    line.push(cache().join("npm").display().to_string());
    Some(line)
}

/// The official JavaScript client of the OpenAI API.
pub fn openai_javascript() -> Option<CommandLine> {
    openai_script("openai.mjs")
}

/// Its client of the Realtime API.
pub fn openai_realtime() -> Option<CommandLine> {
    fetched("openai", "openai/node_modules/ws/package.json")?;
    openai_script("realtime.mjs")
}

/// A program with LiveKit Agents.
pub fn livekit() -> Option<CommandLine> {
    command(
        "livekit",
        "livekit/bin/python",
        &["-B", &client("frameworks/livekit_session.py")],
    )
}

/// The OpenAI provider of the AI SDK.
pub fn openai_ai_sdk() -> Option<CommandLine> {
    fetched("openai", "openai/node_modules/@ai-sdk/openai/package.json")?;
    openai_script("openai_ai_sdk.mjs")
}

/// The OpenAI Agents SDK.
pub fn openai_agents() -> Option<CommandLine> {
    command("openai", "openai-pypi/bin/python", &[&client("openai_agents.py")])
}

fn openai_script(script: &str) -> Option<CommandLine> {
    fetched("openai", "openai/node_modules/openai/package.json")?;
    let mut line = with_node_js(Path::new(&client(script)), &[]);
    line.push(cache().join("openai").display().to_string());
    Some(line)
}

/// The official Python client of the OpenAI API.
pub fn openai_python() -> Option<CommandLine> {
    command("openai", "openai-pypi/bin/python", &[&client("openai_python.py")])
}

/// scim2-tester, which checks the SCIM server at a URL with a key.
pub fn scim_tester() -> Option<CommandLine> {
    command("scim", "scim/bin/python", &[&client("scim.py")])
}

fn client(script: &str) -> String {
    tests_folder().join("clients").join(script).display().to_string()
}

/// Checks the Helm chart and the manifests in `deploy/kubernetes`.
pub fn kubernetes_manifests() -> Option<CommandLine> {
    let script = tests_folder()
        .join("../.ci/package/manifests")
        .display()
        .to_string();
    fetched("kubernetes", "helm/bin/helm")?;
    command("kubernetes", "kubernetes/bin/python", &["-B", &script])
}

/// The conformance suite's command line.
pub fn conformance() -> Option<CommandLine> {
    node_script("npm/node_modules/.bin/conformance", &[])
}

/// The relay on this port that lets the suite use the fixture, registered as `server`, at `/mcp` of a node. `mode` is `names`
/// or `call_tool`.
pub fn conformance_relay(port: u16, node_url: &str, server: &str, mode: &str) -> Option<CommandLine> {
    let port = port.to_string();
    let arguments = [port.as_str(), node_url, server, mode];
    let mut line = node_script("npm/node_modules/.bin/conformance", &arguments)?;
    line[1] = client("relay.mjs");
    Some(line)
}

/// A client that sends the same requests to servers directly and through a cluster.
pub fn differential() -> Option<CommandLine> {
    npm_script("clients/differential/main.mjs")
}

/// A server on the Python SDK 2.x whose tools ask the user and report progress.
pub fn orders() -> Option<CommandLine> {
    let script = tests_folder().join("servers/orders.py").display().to_string();
    command("pypi", "pypi/bin/python", &[&script])
}

/// A server on the Python SDK 2.x that asks in the ways of both eras; over HTTP if it has a port.
pub fn desk(port: Option<u16>) -> Option<CommandLine> {
    let script = tests_folder().join("servers/desk.py").display().to_string();
    let mut line = command("pypi", "pypi/bin/python", &[&script])?;
    line.extend(port.map(|port| port.to_string()));
    Some(line)
}

/// A folder of OpenAPI documents, by version and form: `3.0/json`, `3.1/yaml`, ….
pub fn openapi_documents() -> Option<PathBuf> {
    fetched("npm", "npm/node_modules/@readme/oas-examples")
}

/// The program behind `node` on the PATH, which may be a version manager's script. A sandbox has to allow it for a shell.
pub fn node_js() -> &'static str {
    static PROGRAM: LazyLock<String> = LazyLock::new(|| {
        let output = Command::new("node")
            .args(["--print", "process.execPath"])
            .output();
        let printed = output.expect("the tests need node on the PATH").stdout;
        String::from_utf8_lossy(&printed).trim_end().to_owned()
    });
    &PROGRAM
}

/// Node.js with a script of the npm packages.
fn node_script(script: &str, arguments: &[&str]) -> Option<CommandLine> {
    Some(with_node_js(&fetched("npm", script)?, arguments))
}

fn with_node_js(script: &Path, arguments: &[&str]) -> CommandLine {
    let mut line = vec![node_js().to_owned(), script.display().to_string()];
    line.extend(arguments.iter().map(|argument| (*argument).to_owned()));
    line
}

/// `prometheus` or `promtool`, from Debian's package.
pub fn prometheus(program: &str) -> Option<PathBuf> {
    fetched("prometheus", &format!("prometheus/usr/bin/{program}"))
}

/// Chromium: the one that `TROUPE_CHROMIUM` names, or one that is installed.
pub fn chromium() -> Option<PathBuf> {
    let named = std::env::var_os("TROUPE_CHROMIUM").map(PathBuf::from);
    let names = ["chromium", "chromium-browser", "google-chrome"].map(PathBuf::from);
    let folders: Vec<PathBuf> = std::env::var_os("PATH")
        .map(|path| std::env::split_paths(&path).collect())
        .unwrap_or_default();
    // A path stays as it is when it is joined to a folder.
    let places = named
        .iter()
        .chain(&names)
        .flat_map(|name| folders.iter().map(move |folder| folder.join(name)));
    let found = places.into_iter().find(|path| path.is_file());
    if found.is_none() {
        leave_out("chromium", "no Chromium was found");
    }
    found
}

/// A stand-in for Glazyr Viz on the browser whose DevTools are at this address, with tools for these forms of answers (`A`,
/// `B`, `C`); over standard input and output, or on a port.
pub fn glazyr_viz(devtools: &str, forms: &str, port: Option<u16>) -> Option<CommandLine> {
    let mut line = own_script("glazyr_viz.mjs", &[devtools, forms])?;
    line.extend(port.map(|port| port.to_string()));
    Some(line)
}

/// A stand-in for a Glazyr runtime on the browser whose DevTools are at this address; it may answer nothing.
pub fn glazyr_runtime(devtools: &str, port: u16, answers: bool) -> Option<CommandLine> {
    let port = port.to_string();
    let arguments = [devtools, &port, "hold"];
    own_script("glazyr_runtime.mjs", &arguments[..if answers { 2 } else { 3 }])
}

/// A Qdrant server that keeps its points in this folder and lets in who knows the key.
pub fn qdrant(folder: &Path, port: u16, key: &str) -> Option<CommandLine> {
    let script = tests_folder().join("servers/qdrant.py").display().to_string();
    let folder = folder.display().to_string();
    let port = port.to_string();
    command("qdrant", "qdrant/bin/python", &[&script, &folder, &port, key])
}

/// A gRPC service with server reflection and health checks; with TLS if it has files with a certificate and its key.
pub fn grpc_shop(port: u16, certificate: Option<(&Path, &Path)>) -> Option<CommandLine> {
    let script = tests_folder().join("servers/grpc/shop.py").display().to_string();
    let mut line = command("grpc", "grpc/bin/python", &[&script, &port.to_string()])?;
    if let Some((certificate, key)) = certificate {
        line.extend([certificate, key].map(|file| file.display().to_string()));
    }
    Some(line)
}

/// The `.proto` file of that service.
pub fn grpc_shop_proto() -> PathBuf {
    tests_folder().join("servers/grpc/shop.proto")
}

/// A Vault server at this address, in memory, which writes its certificates into the folder; see [`vault`](crate::vault).
pub fn vault(address: SocketAddr, certificates: &Path) -> Option<CommandLine> {
    let token = format!("-dev-root-token-id={}", crate::vault::ROOT_TOKEN);
    let listen = format!("-dev-listen-address={address}");
    let folder = format!("-dev-tls-cert-dir={}", certificates.display());
    let arguments = [
        "server",
        "-dev-tls",
        "-dev-no-store-token",
        &token,
        &listen,
        &folder,
    ];
    command("vault", "vault/bin/vault", &arguments)
}

/// Mailpit, a mail server that delivers to its own mailbox only.
pub fn mailpit() -> Option<PathBuf> {
    fetched("mail", "mail/bin/mailpit")
}

/// Pebble, the ACME authority that Let's Encrypt makes for tests.
pub fn pebble() -> Option<PathBuf> {
    fetched("acme", "pebble/usr/bin/pebble")
}

/// An OpenAI-compatible endpoint whose model `wordllama` makes vectors of 256 numbers, for who knows the key.
pub fn embeddings(port: u16, key: &str) -> Option<CommandLine> {
    let script = tests_folder().join("servers/embeddings.py").display().to_string();
    command(
        "embeddings",
        "embeddings/bin/python",
        &[&script, &port.to_string(), key],
    )
}

/// A script in `tests/servers`.
fn own_script(script: &str, arguments: &[&str]) -> Option<CommandLine> {
    fetched(
        "npm",
        "npm/node_modules/@modelcontextprotocol/client/package.json",
    )?;
    let script = tests_folder().join("servers").join(script);
    Some(with_node_js(&script, arguments))
}

/// The folder with ONNX Runtime and the embedding model, laid out as a node expects it.
pub fn models() -> Option<PathBuf> {
    fetched("models", "models")
}

/// The models folder, if those that listen and speak are in it.
pub fn speech_models() -> Option<PathBuf> {
    fetched("speech", "models/hibari")?;
    models()
}

/// The folder with the model for other languages than English, and with people who speak them.
pub fn languages() -> Option<PathBuf> {
    fetched("languages", "languages")
}

/// The folder with photographs, if the models that look at pictures are there too.
pub fn photographs() -> Option<PathBuf> {
    models()?;
    fetched("vision", "pictures")
}
