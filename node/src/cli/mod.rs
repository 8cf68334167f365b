//! The command line. `troupe up` (the default) starts a node. The commands that talk to a running node are in `troupe-client`.
//!
//! # Layout
//! - this file: the list of commands; `help`: their groups and examples in `--help`, and shell completions; `separator`: advice on `--`
//! - `up`, `demo`: start nodes; `recovery`, `rejoin`, `members`: what goes on while one runs
//! - `log_filter`, `log_format`, `log_layer`: its logger
//! - `stop`, `service`, `doctor`, `model`, `backup`, `node_recover`: commands that need the settings or the code of a node
//! - `readers`: what the other commands need of that code

mod backup;
mod demo;
mod doctor;
pub(crate) mod help;
mod key_recover;
mod log_filter;
mod log_format;
mod log_layer;
pub mod members;
mod model;
mod node_recover;
mod owner;
mod readers;
mod recovery;
mod rejoin;
mod separator;
mod service;
mod stop;
mod units;
mod up;

use std::{path::PathBuf, process::ExitCode};

use clap::{CommandFactory, Parser, Subcommand, error::ErrorKind};
use troupe_builtin::{calculator, script};
use troupe_client::access::{self, approval, audit, group, guard, key, limit, user};
use troupe_client::assistant::{ask, document, language_model, screen};
use troupe_client::client::Client;
use troupe_client::cluster::{actor, call, event, log, node, record, status, warning};
use troupe_client::error::CliError;
use troupe_client::login;
use troupe_client::mcp_clients::{client_config, connect};
use troupe_client::output::Output;
use troupe_client::servers::{account, catalog, secret, server, setup, tool, virtual_server};
use troupe_client::{Target, unknown_names};
use troupe_documents::parser_process;
use troupe_processes::process::orphans;

use crate::bench::{self, BenchCommand};
use readers::NodeReaders;

const AFTER_HELP: &str = "\
Without a command, `troupe` starts a node, like `troupe up`.
`troupe help COMMAND` describes a command.

Exit codes:
  0  success
  1  the command failed, or the node refused it
  2  the arguments or settings are invalid
  3  no running node was found
  4  the API key is missing or invalid, or its role does not permit the command
  5  the cluster differs from the files (apply --exit-code)

Every node serves the manual at /manual: http://127.0.0.1:7500/manual";

/// Troupe: a gateway to MCP servers that answers questions with their tools.
#[derive(Debug, Parser)]
#[command(name = "troupe", version, about = "Gateway and registry for MCP servers, with an assistant that calls their tools to answer questions.", after_help = AFTER_HELP, args_conflicts_with_subcommands = false)]
pub struct Cli {
    #[command(flatten)]
    target: Target,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Start a node (a Troupe process), alone or in a cluster.
    Up(up::UpArgs),
    /// Stop the node on this machine, and wait until it has ended.
    ///
    /// Running calls finish first, and a node of a cluster hands over its work. The data stays; `troupe up` starts the
    /// node again. Ctrl-C and SIGTERM stop a node in the same way; a second signal ends it immediately.
    ///
    /// Run the command on the machine of the node. It does not stop a service of systemd, a node in a container, or a node
    /// that is still starting.
    Stop(stop::StopArgs),
    /// Show what needs attention, then the status of the node and its cluster.
    Status,
    /// List warnings, and dismiss those about calls and syncs.
    #[command(subcommand)]
    Warning(warning::WarningCommand),
    /// Show the latest lines of the node's log.
    ///
    /// The node keeps its last 2,000 lines in memory; administrators can read them. The node's standard error has the
    /// complete log, with debug lines and the error messages of failed requests, which can quote people's data. The service
    /// sends it to `journalctl -u troupe`. For the log of an MCP server, use `troupe server log NAME`.
    #[command(alias = "logs")]
    Log(log::LogArgs),
    /// Add, list, change, test, restart and remove MCP servers.
    #[command(subcommand)]
    Server(Box<server::ServerCommand>),
    /// Find MCP servers in catalogues, such as the official MCP registry; install and upgrade them.
    #[command(subcommand, alias = "catalogue")]
    Catalog(Box<catalog::CatalogCommand>),
    /// Print the setup as one TOML file: servers, users, rules and more. Secrets appear by name only.
    Export(setup::ExportArgs),
    /// Make the setup that of a file or folder: all changes, or none.
    Apply(setup::ApplyArgs),
    /// Manage virtual servers. A virtual server offers selected tools, resources and prompts of several servers.
    #[command(subcommand)]
    Virtual(virtual_server::VirtualCommand),
    /// List, find and call the tools of all servers.
    #[command(subcommand)]
    Tool(tool::ToolCommand),
    /// Ask a question in your own words; Troupe selects and calls the right tool.
    Ask(ask::AskArgs),
    /// Add, search and remove documents.
    #[command(subcommand)]
    Document(document::DocumentCommand),
    /// Inspect and control actors (the internal components of a node) for troubleshooting.
    #[command(subcommand)]
    Actor(actor::ActorCommand),
    /// Serve MCP over standard input and output (stdio). MCP clients start this command; see `troupe client add`.
    ///
    /// The command reconnects after a restart of the node. While that node is down, the command uses the other nodes in
    /// members.json in the data folder. These nodes must accept clients from this machine (--listen) and need TLS, with a
    /// certificate for their address or for `edge.public_url`. With --node, the command uses only this address.
    Connect(connect::ConnectArgs),
    /// Connect or disconnect MCP clients on this machine, such as Claude, Cursor and VS Code.
    #[command(subcommand)]
    Client(client_config::ClientCommand),
    /// Install, check and remove a systemd service that runs a node.
    #[command(subcommand)]
    Service(service::ServiceCommand),
    /// Manage the nodes of the cluster: invite, list, drain and remove nodes.
    #[command(subcommand)]
    Node(node::NodeCommand),
    /// Show what happened in the cluster: failovers, failing servers and changes.
    #[command(subcommand)]
    Event(event::EventCommand),
    /// Back up the whole cluster to one file, or verify a backup.
    ///
    /// The file contains servers, users, keys, access rules, limits, secrets, conversations and documents. A passphrase
    /// encrypts it: a terminal asks for one, and a script needs --passphrase-file. `troupe backup verify
    /// FILE` checks an existing backup and needs no running node.
    Backup(backup::BackupArgs),
    /// Replace the data of the cluster with a backup.
    ///
    /// The backup replaces all servers, users, keys, access rules, limits, secrets, conversations and documents. The
    /// members of the cluster stay. Backups of earlier releases can be restored; those of later releases are refused.
    ///
    /// The key that runs the command, its user and the keys of the nodes stay valid. A restored key or user with the same
    /// name gets the suffix -restored and keeps its access rules, but not its limits: set them again. Documents and
    /// conversations keep their owners, so use the old administrator's key to see that administrator's data.
    ///
    /// Home folders return to the state of the backup, and newer files are set aside; a folder that the backup lacks stays.
    /// Servers that files bind to another cluster's node wait until you move them with --leave-files.
    Restore(backup::RestoreArgs),
    /// List, export and remove damaged records in the database of the node.
    #[command(subcommand)]
    Record(record::RecordCommand),
    /// Show the text that Troupe reads on your screen, or turn screen reading on or off.
    Screen(screen::ScreenArgs),
    /// Create, list and revoke API keys, and create login links.
    #[command(subcommand)]
    Key(key::KeyCommand),
    /// Create, invite, deactivate and remove users: people and programs.
    #[command(subcommand)]
    User(user::UserCommand),
    /// Manage groups of users.
    #[command(subcommand)]
    Group(group::GroupCommand),
    /// Manage access rules: which users may call which tools.
    #[command(subcommand)]
    Access(access::AccessCommand),
    /// Connect and disconnect your own accounts at MCP servers.
    #[command(subcommand)]
    Account(account::AccountCommand),
    /// List, approve and reject tool calls that require approval.
    #[command(subcommand)]
    Approval(approval::ApprovalCommand),
    /// Manage guards. Guards mask sensitive data, send calls to a webhook, shorten large results or block changed
    /// tools.
    #[command(subcommand)]
    Guard(guard::GuardCommand),
    /// Manage encrypted secrets. Use them in headers and environment variables of servers as ${secret:NAME}.
    #[command(subcommand)]
    Secret(secret::SecretCommand),
    /// Show recorded and running tool calls, and cancel calls. To call a tool, use `troupe tool call`.
    #[command(subcommand)]
    Call(call::CallCommand),
    /// Manage limits on tool calls and language models: rate limits, limits on concurrent calls, token limits and budgets.
    #[command(subcommand)]
    Limit(limit::LimitCommand),
    /// Show the audit log: who changed what, and when.
    Audit(audit::AuditArgs),
    /// Connect language models (LLMs), for example from Ollama or OpenAI, that select tools and write answers.
    #[command(subcommand)]
    Llm(language_model::LanguageModelCommand),
    /// List and download the small models that run inside the node, for search, speech and images.
    #[command(subcommand)]
    Model(model::ModelCommand),
    /// Measure the performance of Troupe on this machine.
    #[command(subcommand)]
    Bench(BenchCommand),
    /// Check this installation: settings, data folder, ports, programs, models and clock.
    ///
    /// If a node runs, the command checks the settings and folders of that node. An optional part that is absent is a note,
    /// a warning needs attention, and an error gives the exit code 1.
    Doctor(doctor::DoctorArgs),
    /// Remember another node and an API key for later commands.
    ///
    /// At a terminal, a node with single sign-on gives you a key through your browser. Otherwise the command asks for the key, or
    /// reads it from standard input. It saves the key in ~/.config/troupe/login.json, which only you can read. --node and --data
    /// override the login. The commands up, stop, doctor, service, model and connect ignore it.
    Login(login::LoginArgs),
    /// Forget the node and the key of `troupe login`.
    Logout,
    /// Print the script that completes commands, flags and the names of servers in a shell.
    Completions(help::completions::CompletionsArgs),
    /// Print the version, like --version.
    #[command(hide = true)]
    Version,
    /// Parse a document from standard input; the node starts this command for each document.
    #[command(name = parser_process::COMMAND, hide = true)]
    ReadDocument {
        /// File type.
        kind: String,
    },
    /// Calculate an expression from standard input; the node starts this command for each calculation.
    #[command(name = calculator::COMMAND, hide = true)]
    Calculate,
    /// Run a script from standard input; the node starts this command for each script.
    #[command(name = script::COMMAND, hide = true)]
    RunScript,
    /// Serve MCP as an example server; the nodes of `troupe up --demo` start this command.
    #[command(name = demo::server::COMMAND, hide = true)]
    DemoServer {
        /// Name of the server.
        name: String,
    },
    /// End the server processes of a node that was killed; a shell runs this command after the node ends.
    #[command(name = orphans::COMMAND, hide = true)]
    EndOrphans {
        /// Folder with the records of these processes.
        run: PathBuf,
    },
}

/// Messages of the standard library's parsers, and what is valid.
const VALUES: [(&str, &str); 4] = [
    ("invalid digit found in string", "must be a whole number"),
    ("cannot parse integer from empty string", "must be a whole number"),
    (
        "number too large to fit in target type",
        "the number is too large",
    ),
    ("invalid float literal", "must be a number"),
];

/// Parses the command line and runs the command.
pub fn run() -> ExitCode {
    let cli = match parse() {
        Ok(cli) => cli,
        Err(error) => return wrong_line(&error),
    };
    let output = Output {
        json: cli.target.json,
    };
    let outcome = match cli.command {
        None => up::run(&cli.target, up::UpArgs::default()),
        Some(Command::Up(args)) => up::run(&cli.target, args),
        Some(Command::Stop(args)) => in_runtime(stop::run(&cli.target, args, output)),
        Some(Command::Login(args)) => in_runtime(login::log_in(&cli.target, args, output)),
        Some(Command::Version) => {
            let version = env!("CARGO_PKG_VERSION");
            let shown = output.show(
                serde_json::json!({ "version": version }),
                |_: serde_json::Value| format!("troupe {version}"),
            );
            shown.map(|()| ExitCode::SUCCESS)
        }
        Some(Command::Logout) => login::log_out(output),
        Some(Command::Completions(args)) => help::completions::run(&args, output),
        Some(Command::Doctor(args)) => in_runtime(doctor::run(&cli.target, args, output)),
        Some(Command::Model(command)) => in_runtime(model::run(&cli.target, command, output)),
        Some(Command::ReadDocument { kind }) => {
            troupe_sandbox::restrict_to_streams();
            let is_known = parser_process::serve_process(&kind);
            return if is_known {
                ExitCode::SUCCESS
            } else {
                ExitCode::FAILURE
            };
        }
        Some(Command::Export(setup::ExportArgs { schema: true })) => return setup::print_schema(),
        Some(Command::Calculate) => {
            troupe_sandbox::restrict_to_streams();
            return calculator::serve_process();
        }
        Some(Command::RunScript) => {
            troupe_sandbox::restrict_to_streams();
            return script::serve_process();
        }
        Some(Command::DemoServer { name }) => in_runtime(demo::server::run(&name)),
        Some(Command::EndOrphans { run }) => {
            orphans::end_orphans_of_run(&run);
            return ExitCode::SUCCESS;
        }
        Some(Command::Backup(args)) => login::with_saved(&cli.target, output)
            .and_then(|target| in_runtime(backup::run(&target, args, output))),
        Some(Command::Node(node::NodeCommand::Recover(args))) => {
            in_runtime(node_recover::run(&cli.target, args, output))
        }
        Some(Command::Key(key::KeyCommand::Recover)) => in_runtime(key_recover::run(&cli.target, output)),
        Some(Command::Connect(args)) => in_runtime(connect::run(&cli.target, args)),
        Some(Command::Client(command)) => in_runtime(client_config::run(&cli.target, command, output)),
        Some(Command::Service(command)) => in_runtime(service::run(&cli.target, command, output)),
        Some(Command::Bench(command)) => in_runtime(bench::run(command, output)),
        Some(command) => in_runtime(ask_node(&cli.target, command, output)),
    };
    match outcome {
        Ok(code) => code,
        Err(error) => {
            output.error(&error);
            error.exit_code()
        }
    }
}

fn parse() -> Result<Cli, clap::Error> {
    let cli = match Cli::try_parse() {
        Err(error) if error.kind() == ErrorKind::DisplayHelp => {
            let mut troupe = help::grouped(help::examples::added(Cli::command()));
            if words().iter().skip(1).any(|word| word == "-h") {
                troupe = help::short::shortened(troupe);
            }
            return Err(troupe.try_get_matches().err().unwrap_or(error));
        }
        parsed => parsed?,
    };
    match units::missing_unit(Cli::command, &words()) {
        Some(fault) => Err(clap::Error::raw(ErrorKind::InvalidValue, fault + "\n")),
        None => Ok(cli),
    }
}

fn words() -> Vec<String> {
    std::env::args_os()
        .skip(1)
        .map(|word| word.to_string_lossy().into_owned())
        .collect()
}

/// Prints why the command line is invalid, with a corrected one if `--` is missing before the command of a server.
fn wrong_line(error: &clap::Error) -> ExitCode {
    let printed = error.render().to_string();
    if VALUES.iter().any(|(parser, _)| printed.contains(parser)) {
        let describe = VALUES
            .iter()
            .fold(printed, |line, (parser, valid)| line.replace(parser, valid));
        eprint!("{describe}");
    } else {
        // A closed pipe is no error.
        let _ = error.print();
    }

    if error.kind() == ErrorKind::UnknownArgument
        && let Some(tip) = separator::tip(&Cli::command(), &words())
    {
        eprintln!("\ntip: {tip}");
    }
    ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(2))
}

async fn ask_node(target: &Target, command: Command, output: Output) -> Result<ExitCode, CliError> {
    let client = Client::find(&login::with_saved(target, output)?)?;
    let outcome = match command {
        Command::Status => status::run(&client, output).await,
        Command::Warning(command) => warning::run(&client, command, output).await,
        Command::Log(args) => log::run(&client, args, output).await,
        Command::Server(command) => server::run(&client, &NodeReaders, *command, output).await,
        Command::Export(_) => setup::export(&client, output).await,
        Command::Apply(args) => setup::apply(&client, args, output).await,
        Command::Catalog(command) => catalog::run(&client, *command, output).await,
        Command::Virtual(command) => virtual_server::run(&client, command, output).await,
        Command::Tool(command) => tool::run(&client, command, output).await,
        Command::Ask(args) => ask::run(&client, target, args, output).await,
        Command::Document(command) => document::run(&client, command, output).await,
        Command::Actor(command) => actor::run(&client, command, output).await,
        Command::Node(command) => node::run(&client, command, output).await,
        Command::Event(command) => event::run(&client, command, output).await,
        Command::Restore(args) => backup::restore(&client, args, output).await,
        Command::Record(command) => record::run(&client, command, output).await,
        Command::Screen(args) => screen::run(&client, args, output).await,
        Command::Key(command) => key::run(&client, target, command, output).await,
        Command::User(command) => user::run(&client, command, output).await,
        Command::Group(command) => group::run(&client, command, output).await,
        Command::Access(command) => access::run(&client, &NodeReaders, command, output).await,
        Command::Account(command) => account::run(&client, command, output).await,
        Command::Approval(command) => approval::run(&client, command, output).await,
        Command::Guard(command) => guard::run(&client, command, output).await,
        Command::Secret(command) => secret::run(&client, command, output).await,
        Command::Audit(args) => audit::run(&client, args, output).await,
        Command::Call(command) => call::run(&client, command, output).await,
        Command::Limit(command) => limit::run(&client, command, output).await,
        Command::Llm(command) => language_model::run(&client, command, output).await,
        // handled by the caller
        Command::Up(_)
        | Command::Stop(_)
        | Command::Completions(_)
        | Command::Backup(_)
        | Command::Doctor(_)
        | Command::Login(_)
        | Command::Logout
        | Command::Version
        | Command::Model(_)
        | Command::Connect(_)
        | Command::Client(_)
        | Command::Service(_)
        | Command::Bench(_)
        | Command::ReadDocument { .. }
        | Command::Calculate
        | Command::RunScript
        | Command::DemoServer { .. }
        | Command::EndOrphans { .. } => Ok(ExitCode::SUCCESS),
    };
    // With `--json`, the standard error of a failed command is one document.
    if outcome.is_ok() || !output.json {
        client.warn_of_changes(output);
    }
    match outcome {
        Err(error) if !output.json => Err(unknown_names::with_suggestion(&client, error).await),
        outcome => outcome,
    }
}

/// A command sends requests and prints the responses; one thread is enough.
fn in_runtime(work: impl Future<Output = Result<ExitCode, CliError>>) -> Result<ExitCode, CliError> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| CliError::Failed(format!("cannot start the command: {error}")))?;
    runtime.block_on(work)
}

#[cfg(test)]
mod tests {
    mod documentation;
    mod examples;

    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }

    /// A subcommand's argument with the id of a global flag is read as that flag too: `troupe key revoke NAME` once
    /// sent NAME as the API key.
    #[test]
    fn no_subcommand_reuses_the_id_of_a_global_flag() {
        fn check(command: &clap::Command, path: &str, global: &[String], reused: &mut Vec<String>) {
            for subcommand in command.get_subcommands() {
                let path = format!("{path} {}", subcommand.get_name());
                let ids = subcommand.get_arguments().map(|arg| arg.get_id().to_string());
                reused.extend(
                    ids.filter(|id| global.contains(id))
                        .map(|id| format!("{path}: {id}")),
                );
                check(subcommand, &path, global, reused);
            }
        }
        // Not built: building copies the global flags into every subcommand.
        let command = Cli::command();
        let global: Vec<String> = command
            .get_arguments()
            .filter(|arg| arg.is_global_set())
            .map(|arg| arg.get_id().to_string())
            .collect();
        assert!(global.contains(&"key".to_owned()), "{global:?}");
        let mut reused = Vec::new();
        check(&command, "troupe", &global, &mut reused);
        assert_eq!(reused, Vec::<String>::new());
    }

    #[test]
    fn a_backup_may_be_named_verify() {
        for (line, is_verification) in [
            ("troupe backup verify", false),
            ("troupe backup cluster.backup", false),
            ("troupe backup verify cluster.backup", true),
        ] {
            let Some(Command::Backup(args)) = Cli::parse_from(line.split(' ')).command else {
                panic!("{line} is no backup");
            };
            assert_eq!(args.is_verification(), is_verification, "{line}");
        }
    }

    #[test]
    fn flags_may_stand_before_and_after_the_command() {
        for line in [
            "troupe --json status --data /d",
            "troupe status --json --data /d",
            "troupe --data /d --json status",
        ] {
            let cli = Cli::parse_from(line.split(' '));
            assert!(cli.target.json && cli.target.data.is_some(), "{line}");
        }
    }

    #[test]
    fn the_key_of_a_record_is_not_the_key_of_the_caller() {
        let cli = Cli::parse_from(["troupe", "record", "export", "keys", "one", "--key", "trp_two"]);
        assert_eq!(cli.target.key.as_deref(), Some("trp_two"));
        let command = format!("{:?}", cli.command);
        assert!(command.contains("key: \"one\""), "{command}");
    }
}
