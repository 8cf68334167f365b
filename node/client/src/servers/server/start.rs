//! Waiting for a server that is starting, for all commands that start one.

use std::{process::ExitCode, time::Duration};

use clap::Args;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use troupe_protocol::{
    health::{HealthReport, HealthStatus},
    server::ServerDetail,
};

use super::{describe_probed, openapi_document, status_name};
use crate::client::Client;
use crate::duration::milliseconds;
use crate::error::CliError;
use crate::output::Output;
use crate::servers::held_tools;

/// Interval at which the progress of a start is read.
const PROGRESS_POLL: Duration = Duration::from_millis(500);
/// Interval at which a step that has not changed is printed again.
const REPEAT_AFTER: Duration = Duration::from_secs(10);
/// Longest time until all nodes know a new server.
const KNOWN_TIMEOUT: Duration = Duration::from_secs(5);
/// Response time that makes a server slow.
const SLOW_FROM_MS: f64 = 1_000.0;

/// Only ends a hang: the node ends each start and each installation with a timeout of its own.
pub const START_TIME_MAX: Duration = Duration::from_secs(3_660);

/// How long a command waits for a server that it starts.
#[derive(Debug, Clone, Copy, Args)]
pub struct WaitArgs {
    /// Maximum time to wait for a server's start, such as 30s, not counting the installation of its packages; 0 saves without a
    /// check, so that a change that fails is not taken back [default: the server's start timeout].
    #[arg(long, visible_alias = "wait", value_name = "DURATION", value_parser = milliseconds::<u64>)]
    wait_ms: Option<u64>,
}

impl WaitArgs {
    /// `None` if the command is not to check the server.
    pub fn timeout(self) -> Option<Duration> {
        let timeout = self.wait_ms.map_or(START_TIME_MAX, Duration::from_millis);
        (!timeout.is_zero()).then(|| timeout.min(START_TIME_MAX))
    }
}

/// Waits for a server that was registered, changed or enabled (`done`), and prints its status. Fails if it does not start.
pub async fn show_server(
    client: &Client,
    name: &str,
    done: &str,
    mut detail: Value,
    wait: WaitArgs,
    output: Output,
) -> Result<ExitCode, CliError> {
    let mut has_failed = false;
    if let Some(timeout) = wait.timeout()
        && detail["enabled"] == true
    {
        output.note(&format!("{done} {name}; connecting …"));
        let report = wait_for_new_server(client, name, timeout, output).await;
        detail = client.get(&["servers", name], &[]).await?;
        match report {
            Ok(report) => {
                note_missing_generation(name, &detail, &report, output);
                apply_newer_report(&mut detail, report);
            }
            Err(error) => output.note(&format!("{name} cannot be checked: {error}")),
        }
        has_failed = !has_started(&read_report(&detail["health"])?);
    }
    output.show(detail, |detail: ServerDetail| {
        openapi_document::with_notes(describe_probed(&detail), &detail)
    })?;
    held_tools::note(client, Some(name), output).await;
    Ok(if has_failed {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    })
}

pub fn read_report(report: &Value) -> Result<HealthReport, CliError> {
    HealthReport::deserialize(report).map_err(|error| CliError::unknown_format(&error))
}

fn has_started(report: &HealthReport) -> bool {
    report.status != HealthStatus::Testing && !report.has_failed()
}

/// The node that checks a server knows its health before the others, which may still show that of the
/// server's former settings.
fn apply_newer_report(detail: &mut Value, report: Value) {
    // Timestamps have one format, so they compare as text.
    let is_newer = report["last_probe"].as_str() > detail["health"]["last_probe"].as_str();
    if report["status"] == "testing" || !(is_newer || detail["status"] == "testing") {
        return;
    }
    for field in ["status", "tools_count", "latency_ms"] {
        detail[field] = report[field].clone();
    }
    detail["health"] = report;
}

/// Says so if a server has answered its health check in another generation of MCP than the chosen one.
fn note_missing_generation(name: &str, detail: &Value, report: &Value, output: Output) {
    if let Some(chosen @ ("legacy" | "modern")) = detail["operation"]["generation"].as_str()
        && let Some(used) = report["era"].as_str()
        && report["status"] == "online"
        && used != chosen
    {
        output.note(&format!(
            "note: --generation {chosen} has no effect, because {name} answers only in the {used} generation of MCP"
        ));
    }
}

/// Waits for servers that start side by side, and names those that are not online. Returns those that have not started.
pub async fn wait_for_servers(
    client: &Client,
    names: impl Iterator<Item = &String>,
    timeout: Duration,
    output: Output,
) -> Vec<String> {
    let mut failed = Vec::new();
    for name in names {
        let report = wait_for_new_server(client, name, timeout, output).await;
        let report = report.and_then(|report| read_report(&report));
        match &report {
            Ok(report) if report.status == HealthStatus::Online => {}
            Ok(report) => output.note(&format!("{name} is {}", describe_status(report))),
            Err(error) => output.note(&format!("{name} cannot be checked: {error}")),
        }
        if !report.is_ok_and(|report| has_started(&report)) {
            failed.push(name.clone());
        }
    }
    failed
}

/// As [`wait_for_start`], for a server that not every node knows yet.
async fn wait_for_new_server(
    client: &Client,
    name: &str,
    timeout: Duration,
    output: Output,
) -> Result<Value, CliError> {
    let began = Instant::now();
    loop {
        match wait_for_start(client, name, timeout.saturating_sub(began.elapsed()), output).await {
            Err(CliError::Problem(_)) if began.elapsed() < KNOWN_TIMEOUT.min(timeout) => {
                sleep(PROGRESS_POLL).await
            }
            outcome => return outcome,
        }
    }
}

/// Waits until a server has answered a health check or failed, and prints its progress to standard error. After `timeout`, which
/// begins when its packages are installed, the report says that it is still starting.
pub async fn wait_for_start(
    client: &Client,
    name: &str,
    timeout: Duration,
    output: Output,
) -> Result<Value, CliError> {
    let began = Instant::now();
    let mut deadline = began + timeout;
    let mut is_late = |report: &Value| {
        if read_report(report).is_ok_and(|report| report.is_installing()) && began.elapsed() < START_TIME_MAX
        {
            deadline = Instant::now() + timeout.max(PROGRESS_POLL);
        }
        Instant::now() >= deadline
    };
    let mut printer = ProgressPrinter::new(name, output);
    loop {
        let path = ["servers", name, "probe"];
        let body = json!({});
        let checking = client.post(&path, &body);
        tokio::pin!(checking);
        let report = loop {
            tokio::select! {
                biased;
                report = &mut checking => break report?,
                () = sleep(PROGRESS_POLL) => {
                    let report = report_of(client, name).await?;
                    if is_late(&report) {
                        return Ok(report);
                    }
                    printer.print(&report);
                }
            }
        };
        // A server that moves keeps its status, and its checks fail while it starts on its new node.
        let is_starting = report["status"] == "testing" || !report["starting"].is_null();
        if !is_starting || is_late(&report) {
            return Ok(report);
        }
        printer.print(&report);
        sleep(PROGRESS_POLL).await;
    }
}

/// Waits for a request during which a server starts, and prints the progress of that start.
pub async fn print_progress_during<T>(
    client: &Client,
    name: &str,
    request: impl Future<Output = T>,
    output: Output,
) -> T {
    let mut printer = ProgressPrinter::new(name, output);
    tokio::pin!(request);
    loop {
        tokio::select! {
            biased;
            outcome = &mut request => return outcome,
            () = sleep(PROGRESS_POLL) => printer.print(&report_of(client, name).await.unwrap_or_default()),
        }
    }
}

/// Waits for a connection test, and prints from time to time how long it takes.
pub async fn wait_for_test<T>(name: &str, test: impl Future<Output = T>, output: Output) -> T {
    let began = Instant::now();
    tokio::pin!(test);
    loop {
        tokio::select! {
            biased;
            outcome = &mut test => return outcome,
            () = sleep(REPEAT_AFTER) => output.note(&format!("{name}: connecting, {} s", began.elapsed().as_secs())),
        }
    }
}

async fn report_of(client: &Client, name: &str) -> Result<Value, CliError> {
    Ok(client.get(&["servers", name], &[]).await?["health"].take())
}

/// Prints each step of a start, and from time to time how long it takes.
struct ProgressPrinter<'a> {
    name: &'a str,
    output: Output,
    began: Instant,
    last_step: Value,
    printed_at: Instant,
}

impl<'a> ProgressPrinter<'a> {
    fn new(name: &'a str, output: Output) -> Self {
        let now = Instant::now();
        Self {
            name,
            output,
            began: now,
            last_step: Value::Null,
            printed_at: now,
        }
    }

    fn print(&mut self, report: &Value) {
        let starting = &report["starting"];
        let is_new = !starting["step"].is_null() && starting["step"] != self.last_step;
        if !is_new && self.printed_at.elapsed() < REPEAT_AFTER {
            return;
        }
        let text = starting["text"].as_str().map_or_else(
            || format!("starting, {} s", self.began.elapsed().as_secs()),
            str::to_owned,
        );
        self.output.note(&format!("{}: {text}", self.name));
        self.last_step = starting["step"].clone();
        self.printed_at = Instant::now();
    }
}

/// A server's status, with the reason if it is not online.
pub fn describe_status(report: &HealthReport) -> String {
    if report.status == HealthStatus::Testing {
        let progress = report
            .starting
            .as_ref()
            .and_then(|progress| progress.text.as_ref());
        return progress.map_or_else(|| "still starting".to_owned(), |text| format!("starting: {text}"));
    }
    let status = status_name(report.status);
    let is_slow = report.latency_ms.is_some_and(|ms| ms >= SLOW_FROM_MS);
    let reason = match (report.status, &report.last_error) {
        (HealthStatus::Offline, error) => Some(error.clone().unwrap_or_else(|| "no response".to_owned())),
        (HealthStatus::Degraded, Some(error)) if report.failures_in_a_row > 0 => Some(error.clone()),
        (HealthStatus::Degraded, ..) if is_slow => Some("slow responses".to_owned()),
        (HealthStatus::Degraded, Some(error)) => Some(format!("recovering; last error: {error}")),
        (HealthStatus::Degraded, None) => Some("some health checks failed".to_owned()),
        (HealthStatus::Online | HealthStatus::Testing | HealthStatus::Disabled, _) => None,
    };
    match reason {
        Some(reason) => format!("{status}: {reason}"),
        None => status.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_status_but_online_has_a_reason() {
        let report = |status, failures_in_a_row, latency_ms, error: Option<&str>| HealthReport {
            status,
            failures_in_a_row,
            latency_ms,
            last_error: error.map(str::to_owned),
            ..HealthReport::default()
        };
        for (report, text) in [
            (report(HealthStatus::Online, 0, Some(2.0), Some("old")), "online"),
            (
                report(HealthStatus::Offline, 1, None, Some("gone")),
                "offline: gone",
            ),
            (
                report(HealthStatus::Degraded, 1, None, Some("gone")),
                "degraded: gone",
            ),
            (
                report(HealthStatus::Degraded, 0, Some(2_500.0), Some("old")),
                "degraded: slow responses",
            ),
            (
                report(HealthStatus::Degraded, 0, Some(2.0), Some("gone")),
                "degraded: recovering; last error: gone",
            ),
            (report(HealthStatus::Testing, 0, None, None), "still starting"),
        ] {
            assert_eq!(describe_status(&report), text);
        }
    }

    #[test]
    fn a_needed_login_is_no_failure() {
        for (status, failures_in_a_row, code, expected) in [
            (HealthStatus::Online, 0, None, true),
            (HealthStatus::Degraded, 0, Some("T3001"), true),
            (HealthStatus::Offline, 1, Some("T3013"), true),
            (HealthStatus::Offline, 1, Some("T3018"), true),
            (HealthStatus::Offline, 1, Some("T3001"), false),
            (HealthStatus::Degraded, 1, Some("T3005"), false),
            (HealthStatus::Testing, 0, None, false),
        ] {
            let report = HealthReport {
                status,
                failures_in_a_row,
                last_error_code: code.map(str::to_owned),
                ..HealthReport::default()
            };
            assert_eq!(has_started(&report), expected, "{report:?}");
        }
    }

    #[test]
    fn the_later_check_decides_the_status() {
        let health = |status: &str, second: u8| json!({ "status": status, "last_probe": format!("2027-01-01T00:00:0{second}.000Z") });
        for (shown, checked, expected) in [
            (health("online", 1), health("offline", 2), "offline"),
            (health("offline", 2), health("online", 1), "offline"),
            (json!({ "status": "testing" }), health("online", 1), "online"),
        ] {
            let mut detail = json!({ "status": shown["status"], "health": shown });
            apply_newer_report(&mut detail, checked);
            assert_eq!(detail["status"], expected);
            assert_eq!(detail["health"]["status"], expected);
        }
    }
}
