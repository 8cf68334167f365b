//! `troupe actor …`

use std::{fmt::Write, process::ExitCode};

use clap::{Args, Subcommand};
use serde_json::{Value, json};
use troupe_protocol::{
    api::{ActorCommandResponse, Page},
    id::ActorPath,
    observe::{ActorDetail, ActorReport, ActorStatus, ActorTree, DeadLetters, Latency, Snapshot},
    text::escaped,
    trace::{Outcome, SpanTree, Trace, TraceSummary},
};

use super::node::NodeNames;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, ago, counted, duration, or_dash, shortened};

#[derive(Debug, Subcommand)]
pub enum ActorCommand {
    /// Show the supervision tree: each supervisor with the actors that it restarts after a failure.
    Tree(NodeFilter),
    /// List all actors with their metrics.
    #[command(alias = "ls")]
    List(NodeFilter),
    /// Show metrics, state, recent messages and exits of an actor.
    Show(ActorSelector),
    /// List recent traces, or show the steps of one trace. A trace is the path of a request through the actors.
    ///
    /// Each node keeps its latest traces in memory, and the last 500 failed or slow ones. Beyond 1,000 requests a
    /// second, it keeps only failed and slow ones.
    Trace {
        /// Correlation ID of the trace, from the list of traces or the output of `troupe ask` [default: list recent
        /// traces].
        correlation_id: Option<String>,
    },
    /// Restart an actor after it has handled its current message.
    Restart(ActorSelector),
    /// Suspend an actor. Messages to the actor wait until you resume it.
    ///
    /// Tool calls pass no mailbox, so they continue. To stop them, disable the server.
    Suspend(ActorSelector),
    /// Resume a suspended actor.
    Resume(ActorSelector),
    /// Let a suspended actor handle its oldest waiting message.
    Step(ActorSelector),
    /// Restart an actor after it has handled its queued messages. The actor refuses new messages meanwhile.
    Drain(ActorSelector),
    /// Stop an actor immediately; its current message is lost.
    Kill(ActorSelector),
    /// List dead letters: messages that could not be delivered.
    DeadLetters(NodeFilter),
}

/// Restricts the output to one node.
#[derive(Debug, Args)]
pub struct NodeFilter {
    /// Show only this node (name or ID) [default: all nodes].
    #[arg(long, value_name = "NODE")]
    on: Option<String>,
}

impl NodeFilter {
    fn query(&self) -> Vec<(&'static str, String)> {
        self.on.iter().map(|node| ("node", node.clone())).collect()
    }
}

/// The actor that a command shows or controls.
#[derive(Debug, Args)]
pub struct ActorSelector {
    /// Path or ID of the actor, such as node/registry; see `troupe actor list`.
    actor: String,
    /// Node on which the actor runs (name or ID) [default: the node that receives the command].
    #[arg(long, value_name = "NODE")]
    on: Option<String>,
}

impl ActorSelector {
    fn query(&self) -> Vec<(&'static str, String)> {
        self.on.iter().map(|node| ("node", node.clone())).collect()
    }
}

pub async fn run(client: &Client, command: ActorCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        ActorCommand::Tree(place) => {
            let names = NodeNames::of(client, output).await?;
            let trees = client.get(&["actors", "tree"], &place.query()).await?;
            output.show(trees, |page: Page<ActorTree>| {
                describe_tree(&page.items, &names) + &names.missing(&page.unanswered)
            })?;
        }
        ActorCommand::List(place) => {
            let names = NodeNames::of(client, output).await?;
            let actors = client.get(&["actors"], &place.query()).await?;
            output.show(actors, |page: Page<ActorReport>| {
                describe_list(&page.items, &names) + &names.missing(&page.unanswered)
            })?;
        }
        ActorCommand::Show(which) => {
            output.show(
                client.get(&["actors", &which.actor], &which.query()).await?,
                |detail: ActorDetail| describe_detail(&detail),
            )?;
        }
        ActorCommand::Trace {
            correlation_id: Some(id),
        } => {
            let names = NodeNames::of(client, output).await?;
            output.show(client.get(&["traces", &id], &[]).await?, |trace: Trace| {
                describe_trace(&trace, &names) + &names.missing(&trace.unanswered)
            })?;
        }
        ActorCommand::Trace { correlation_id: None } => {
            let traces = client.get(&["traces"], &[]).await?;
            output.show(traces, |page: Page<TraceSummary>| describe_traces(&page.items))?;
        }
        ActorCommand::Restart(which) => control(client, &which, "restart", output).await?,
        ActorCommand::Suspend(which) => control(client, &which, "suspend", output).await?,
        ActorCommand::Resume(which) => control(client, &which, "resume", output).await?,
        ActorCommand::Step(which) => control(client, &which, "step", output).await?,
        ActorCommand::Drain(which) => control(client, &which, "drain", output).await?,
        ActorCommand::Kill(which) => control(client, &which, "kill", output).await?,
        ActorCommand::DeadLetters(place) => {
            let names = NodeNames::of(client, output).await?;
            let letters = client.get(&["dead-letters"], &place.query()).await?;
            output.show(letters, |letters: DeadLetters| {
                describe_dead_letters(&letters) + &names.missing(&letters.unanswered)
            })?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// The API requires a confirmation; the command itself is one.
async fn control(client: &Client, which: &ActorSelector, verb: &str, output: Output) -> Result<(), CliError> {
    let query = which.query();
    let detail = client.get(&["actors", &which.actor], &query).await?;
    let confirm = detail["report"]["path"].as_str().unwrap_or(&which.actor);
    let path = ["actors", &which.actor, verb];
    let done: Value = client
        .post_with(&path, &query, &json!({ "confirm": confirm }))
        .await?;
    output.show(done, |done: ActorCommandResponse| {
        let mut text = format!("sent {verb} to {}", done.path);
        if done.children > 0 {
            let _ = write!(
                text,
                ", which has {}",
                counted(done.children.into(), "child actor")
            );
        }
        if verb == "suspend"
            && let Some(effect) = detail["when_suspended"].as_str()
        {
            let _ = write!(text, "\n{effect}");
        }
        text
    })
}

fn describe_tree(roots: &[ActorTree], names: &NodeNames) -> String {
    let mut text = String::new();
    for root in roots {
        if let Some(name) = names.name_among_several(root.report.node) {
            let _ = writeln!(text, "{name}:");
        }
        write_branch(&mut text, root, "", "", "");
    }
    text
}

fn write_branch(text: &mut String, branch: &ActorTree, before: &str, corner: &str, below: &str) {
    let report = &branch.report;
    let waiting = if report.mailbox_depth > 0 {
        format!(", {} queued", report.mailbox_depth)
    } else {
        String::new()
    };
    let restarts = if report.restarts > 0 {
        format!(", {}", counted(report.restarts.into(), "restart"))
    } else {
        String::new()
    };
    let _ = writeln!(
        text,
        "{before}{corner}{} ({}{waiting}{restarts})",
        name_of(&report.path),
        status_of(report)
    );
    let before = format!("{before}{below}");
    for (at, child) in branch.children.iter().enumerate() {
        let is_last = at + 1 == branch.children.len();
        let (corner, below) = if is_last {
            ("└─ ", "   ")
        } else {
            ("├─ ", "│  ")
        };
        write_branch(text, child, &before, corner, below);
    }
}

/// Calls pass no mailbox, so an empty one does not make a server's actor idle.
fn status_of(report: &ActorReport) -> String {
    match report.shown_status() {
        status if status != "idle" || report.server.is_none() => status,
        _ if report.calls > 0 && report.per_second > 0.0 => "serving".to_owned(),
        _ => "ready".to_owned(),
    }
}

fn name_of(path: &ActorPath) -> &str {
    path.name()
}

fn describe_list(reports: &[ActorReport], names: &NodeNames) -> String {
    let mut table = Table::new(&[
        "id",
        "path",
        "status",
        "queued",
        "handled",
        "p50",
        "p99",
        "restarts",
        "last error",
    ]);
    for report in reports {
        table.row([
            report.id.to_string(),
            match names.name_among_several(report.node) {
                Some(name) => format!("{name}: {}", report.path),
                None => report.path.to_string(),
            },
            status_of(report),
            report.mailbox_depth.to_string(),
            report.handled.to_string(),
            micros(report.handling.p50_us),
            micros(report.handling.p99_us),
            report.restarts.to_string(),
            report
                .last_error
                .as_ref()
                .map_or_else(|| "-".to_owned(), |error| shortened(&error.error, 50)),
        ]);
    }
    table.or("no actors")
}

fn micros(us: u64) -> String {
    match us {
        0..1_000 => format!("{us} µs"),
        1_000..10_000 => format!("{:.1} ms", us as f64 / 1_000.0),
        _ => duration(us / 1_000),
    }
}

fn describe_detail(detail: &ActorDetail) -> String {
    let report = &detail.report;
    let latency = |latency: &Latency| {
        format!(
            "p50 {}, p95 {}, p99 {}, longest {}",
            micros(latency.p50_us),
            micros(latency.p95_us),
            micros(latency.p99_us),
            micros(latency.max_us)
        )
    };
    let mut text = format!(
        "{} (actor {}, {}): {}\n",
        report.path,
        report.id,
        report.kind,
        status_of(report)
    );
    let mut line = |label: &str, value: String| {
        let _ = writeln!(text, "  {label:<9} {}", escaped(&value));
    };
    if let (ActorStatus::Suspended, Some(effect)) = (report.status, &detail.when_suspended) {
        line("suspended", effect.clone());
    }
    line(
        "mailbox",
        format!(
            "{} of {} messages",
            report.mailbox_depth, report.mailbox_messages_max
        ),
    );
    line(
        "handled",
        format!(
            "{}, {} failed, {} refused",
            report.handled, report.failed, report.overloaded
        ),
    );
    line("waiting", latency(&report.waiting));
    line("handling", latency(&report.handling));
    line("restarts", report.restarts.to_string());
    if let Some(error) = &report.last_error {
        line(
            "error",
            format!("{} in {}, {}", error.error, error.message, ago(error.at)),
        );
    }
    for exit in &detail.exits {
        line("exit", format!("{}, {}", exit.reason, ago(exit.at)));
    }
    for child in &detail.children {
        line("child", child.to_string());
    }
    for message in &detail.recent {
        let took = format!(
            "waited {}, took {}",
            micros(message.waited_us),
            micros(message.handled_us)
        );
        line(
            "message",
            format!("{} {}, {took}", message.message, ago(message.at)),
        );
    }
    if detail.report.calls > 0 {
        let _ = writeln!(
            text,
            "calls: {}, {} failed",
            detail.report.calls, detail.report.calls_failed
        );
    }
    for waiting in &detail.waiting_messages {
        let _ = writeln!(
            text,
            "in the mailbox: {} for {}",
            waiting.message,
            duration(waiting.waited_ms)
        );
    }
    let (freshness, state) = match &detail.snapshot {
        Snapshot::Alive { state } => ("state", Some(state)),
        Snapshot::Timeout { state } => (
            "last known state (the actor did not respond in time)",
            state.as_ref(),
        ),
        Snapshot::PostMortem { state } => ("last known state (the actor has stopped)", state.as_ref()),
    };
    if let Some(state) = state {
        let _ = writeln!(text, "  {freshness}\n{state:#}");
    }
    text
}

fn describe_traces(traces: &[TraceSummary]) -> String {
    let mut table = Table::new(&[
        "correlation id",
        "started",
        "duration",
        "steps",
        "outcome",
        "request",
    ]);
    for trace in traces {
        table.row([
            trace.correlation_id.to_string(),
            ago(trace.started_at),
            micros(trace.duration_us),
            trace.spans.to_string(),
            if trace.failed { "failed" } else { "done" }.to_owned(),
            trace.title.clone(),
        ]);
    }
    table.or("no traces yet")
}

fn describe_trace(trace: &Trace, names: &NodeNames) -> String {
    let mut text = String::new();
    for root in &trace.roots {
        write_span(&mut text, root, 0, names);
    }
    text
}

fn write_span(text: &mut String, branch: &SpanTree, depth: usize, names: &NodeNames) {
    let span = &branch.span;
    let indent = depth * 2;
    let node = names
        .name_among_several(span.node)
        .map_or_else(String::new, |name| format!("{name}: "));
    let _ = writeln!(
        text,
        "{:indent$}{node}{} {}: waited {}, took {}, {}",
        "",
        span.actor,
        span.message,
        micros(span.waited_us),
        micros(span.handled_us),
        describe_outcome(&span.outcome)
    );
    for child in &branch.children {
        write_span(text, child, depth + 1, names);
    }
}

fn describe_outcome(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Running => "running".to_owned(),
        Outcome::Done => "done".to_owned(),
        Outcome::Failed { error } => format!("failed: {error}"),
        Outcome::Panicked { error } => format!("panicked: {error}"),
        Outcome::Cancelled => "cancelled".to_owned(),
        Outcome::Expired => "expired".to_owned(),
    }
}

fn describe_dead_letters(letters: &DeadLetters) -> String {
    let mut table = Table::new(&["when", "to", "message", "reason", "correlation id"]);
    for letter in &letters.items {
        table.row([
            ago(letter.at),
            letter.actor.to_string(),
            letter.message.clone(),
            letter.reason.to_string(),
            or_dash(letter.correlation_id),
        ]);
    }
    format!(
        "{} since the start of the nodes\n{}",
        counted(letters.total, "dead letter"),
        table.or("")
    )
}
