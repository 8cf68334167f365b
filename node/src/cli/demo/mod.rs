//! `troupe up --demo`: a temporary cluster on this machine, with example servers and traffic.
//!
//! # Layout
//! - this file: flags, the steps of the start, and the instructions for the person;
//! - `nodes`: the processes of the nodes; `sandbox`: their folder, and the cleanup; `models`: the person's models;
//! - `examples`: the content of `examples.toml`; `server`: an example server; `traffic`: its callers.

mod examples;
mod models;
mod nodes;
mod sandbox;
pub mod server;
mod traffic;

use std::{
    env,
    fmt::Display,
    io::{self, IsTerminal},
    net::SocketAddr,
    process::ExitCode,
    time::Duration,
};

use clap::{CommandFactory, parser::ValueSource};
use serde_json::json;
use tokio::time::Instant;
use troupe_client::client::Client;
use troupe_client::error::CliError;
use troupe_client::output::{Output, quoted};
use troupe_config::Flags;

use super::Cli;
use super::up::stop_signal;
use examples::Examples;
use models::DemoModels;
use nodes::{NAMES, Nodes, RESTART_AFTER};
use sandbox::Sandbox;

/// Timeout of each step of the start. It only ends a hang: a busy machine may be slow.
const STEP_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const OUTPUT: Output = Output { json: false };

/// Runs the demo until a signal or the stop of its first node ends it. `own_node` leads to the person's models.
pub async fn run(listen: Option<SocketAddr>, own_node: &Flags) -> Result<ExitCode, CliError> {
    check_flags(listen)?;
    let stop = stop_signal();
    let sandbox = Sandbox::create().map_err(failed("cannot create the temporary folder of the demo"))?;
    let models = DemoModels::find(own_node, sandbox.folder());
    tokio::select! {
        ended = show(&sandbox, listen, &models) => ended?,
        _ = stop => {}
    }
    drop(sandbox);
    OUTPUT.note("\nThe demo has ended, and its data is deleted.");
    Ok(ExitCode::SUCCESS)
}

/// Refuses flags, but ignores their environment variables, which are meant for the person's own node. Only the parser can
/// tell the two apart.
fn check_flags(listen: Option<SocketAddr>) -> Result<(), CliError> {
    let mut command = Cli::command();
    command.build();
    let matches = command.clone().get_matches();
    let up = command
        .find_subcommand("up")
        .zip(matches.subcommand_matches("up"));
    let refused = up.and_then(|(up, matches)| {
        let mut flags = up.get_arguments();
        flags.find_map(|flag| {
            let long = flag
                .get_long()
                .filter(|long| !["demo", "listen", "help"].contains(long))?;
            let source = matches.value_source(flag.get_id().as_str());
            (source == Some(ValueSource::CommandLine)).then_some(long)
        })
    });
    match (refused, listen) {
        (Some(flag), _) => Err(CliError::Usage(format!(
            "--demo cannot be used with --{flag}, because the demo has its own settings and temporary data; remove \
             --{flag}, or remove --demo to start a regular node"
        ))),
        (None, Some(listen)) if !listen.ip().is_loopback() || listen.port() == 0 => {
            Err(CliError::Usage(format!(
                "--listen is {listen}, but --demo requires a loopback address and a port, such as 127.0.0.1:7600"
            )))
        }
        _ => Ok(()),
    }
}

async fn show(sandbox: &Sandbox, listen: Option<SocketAddr>, models: &DemoModels) -> Result<(), CliError> {
    let examples = Examples::read()?;
    if let Some(notice) = crate::trial_build::NOTICE {
        OUTPUT.note(notice);
    }
    OUTPUT.note("Starting the demo …");
    let nodes = Nodes::start(sandbox, listen, &models.environment).await?;
    let admin = nodes.client(0, None)?;
    add_servers(&admin, &examples).await?;
    let traffic = traffic::prepare(&nodes, &admin, &examples).await?;
    let text = instructions(&nodes, &examples, models, &console_link(&admin).await?);
    OUTPUT.show(json!(text), |text: String| text)?;
    if io::stdout().is_terminal() {
        // A link works once: the printed one stays valid.
        troupe_client::system::open_in_browser(&console_link(&admin).await?);
    }
    tokio::select! {
        ended = nodes.keep_running() => ended,
        () = traffic.run() => Ok(()),
    }
}

/// Registers the example servers, and waits until questions find their tools.
async fn add_servers(admin: &Client, examples: &Examples) -> Result<(), CliError> {
    let program = env::current_exe().map_err(failed("cannot find the path of this program"))?;
    for server in &examples.servers {
        let new = json!({
            "name": server.name,
            "description": format!("Example: {}", server.description),
            "labels": ["example"],
            "command": program.to_string_lossy(),
            // The people of the demo work on the same orders.
            "sharing": "shared",
            // They keep no files, and so fail over also where Troupe sees no writes.
            "only_caches": true,
            "args": [server::COMMAND, server.name],
        });
        admin.post(&["servers"], &new).await?;
    }
    let deadline = Instant::now() + STEP_TIMEOUT;
    while Instant::now() < deadline {
        let status = admin.get(&["status"], &[]).await?;
        // The built-in server counts, too.
        let total = examples.servers.len() + 1;
        if status["servers"]["online"] == total && status["index"]["servers"] == total {
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Err(CliError::Failed(format!(
        "the example servers did not start within {} s; run the demo again when the machine is less busy",
        STEP_TIMEOUT.as_secs()
    )))
}

/// A login link that opens the console: the web UI accepts a login code on every page.
async fn console_link(admin: &Client) -> Result<String, CliError> {
    let link = admin.post(&["login-link"], &json!({})).await?;
    let url = link["url"].as_str().unwrap_or_default();
    // Cookies ignore the port: at 127.0.0.1, the sign-in would replace the session with the person's own node.
    let url = url.replacen("//127.0.0.1:", "//localhost:", 1);
    Ok(url.replacen("/#/login?", "/#/console?", 1))
}

fn instructions(nodes: &Nodes, examples: &Examples, models: &DemoModels, link: &str) -> String {
    // As the person started this program, which may not be on the PATH.
    let program = env::args_os().next().unwrap_or_else(|| "troupe".into());
    let program = quoted(&program.to_string_lossy());
    let data = quoted(&nodes.first_data().to_string_lossy());
    let (name, pid) = nodes.busiest_other();
    format!(
        "
The demo is running: {nodes} nodes, {servers} example servers and light traffic.

Console   {link}
          The link works once, within 10 minutes.
Chat      {questions}
Commands  {program} --data {data} status
          Instead of status, try: node list, server list, approval list, key login-link
Failover  kill -9 {pid}
          Watch the console: the servers of node {name} move, and the node returns after {restart_s} s.
Models    {models_folder}
          The chat offers to install speech and search by meaning there; that folder is kept.

Press Ctrl-C to end the demo and delete its data.",
        nodes = NAMES.len(),
        servers = examples.servers.len(),
        questions = examples.questions.join("\n          "),
        models_folder = models.folder.display(),
        restart_s = RESTART_AFTER.as_secs(),
    )
}

/// Names the step that failed.
fn failed<E: Display>(step: &str) -> impl Fn(E) -> CliError {
    move |error| CliError::Failed(format!("{step}: {error}"))
}
