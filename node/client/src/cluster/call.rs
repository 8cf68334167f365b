//! `troupe call …`

use std::collections::BTreeSet;
use std::process::ExitCode;

use clap::{Args, Subcommand};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use troupe_protocol::{
    call_record::{CallExplanation, CallRecord, CallRecordOutcome, CallRecordPage, plain_name},
    error::Code,
    id::NodeId,
    time::Timestamp,
};

use super::call_summary::{self, SummaryArgs};
use super::node::NodeNames;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, duration, in_one_line, or_dash};
use crate::unknown_names::{self, SearchedNames};
use crate::{running_calls, tool_name};

/// Records that an export reads at once.
pub(crate) const EXPORT_PAGE: u32 = 500;

#[derive(Debug, Subcommand)]
pub enum CallCommand {
    /// List recorded calls, newest first, with caller, tool, time and outcome.
    ///
    /// Administrators and auditors can read call records. A warning names nodes that do not respond, because
    /// records may then be missing. A duration includes the time in which the server started.
    #[command(alias = "ls")]
    List {
        #[command(flatten)]
        wanted: CallFilters,
        /// Maximum number of calls.
        #[arg(long, default_value_t = 50)]
        limit: u32,
        /// Show only running calls, with ID, state and progress, and your long calls whose outcome you have not
        /// received. Operators see the calls of all callers, other users their own long calls.
        ///
        /// Without filters and --json, these calls also precede the recorded ones.
        #[arg(long, conflicts_with_all = ["caller", "server", "tool", "outcome", "since", "until", "limit"])]
        running: bool,
    },
    /// Sum the calls of all nodes by server, tool, client or error.
    ///
    /// The groups with the most calls without a result come first. Operators can read the sums of the last seven days.
    Summary(SummaryArgs),
    /// Explain a recorded call, or print the result of one of your long calls.
    ///
    /// For a recorded call, the command says what decided it, such as a rule, limit or guard. For a long call that has
    /// not ended, it prints the state and progress. A result stays undelivered: an equal call receives it, and does not
    /// run again.
    Show {
        /// ID of the call, from `troupe call list` or `troupe call list --running`.
        id: String,
    },
    /// Cancel a running call. Operators can cancel all calls, other users their own long calls.
    ///
    /// Troupe notifies the server. What the call has changed so far stays changed. If your own long call has
    /// already ended, this command discards its result, so that an equal call runs again.
    Cancel {
        /// ID of the call, from `troupe call list --running`.
        id: String,
    },
    /// Print recorded calls as JSON lines, newest first.
    Export {
        #[command(flatten)]
        wanted: CallFilters,
    },
}

/// Filters for recorded calls.
#[derive(Debug, Default, PartialEq, Args)]
pub struct CallFilters {
    /// Show only calls by this user, key or account; * stands for any characters.
    #[arg(long, value_name = "NAME")]
    caller: Option<String>,
    /// Show only calls to this server; * stands for any characters.
    #[arg(long)]
    server: Option<String>,
    /// Show only calls to this tool, such as delete_order, shop__delete_order or 'delete_*'; * stands for any characters.
    #[arg(long)]
    tool: Option<String>,
    /// Show only calls with this outcome: answered, tool_error (the server returned an error), refused, cancelled,
    /// lost (no MCP response arrived), or failed (tool_error or lost).
    #[arg(long, value_parser = outcome)]
    outcome: Option<(&'static str, String)>,
    /// Show only calls since this time (2026-12-01T00:00:00Z) or within this period (such as 2w, 30d, 12h, 5m or 20s).
    #[arg(long, value_name = "TIME", value_parser = moment)]
    since: Option<Timestamp>,
    /// Show only calls before this time, in the format of --since.
    #[arg(long, value_name = "TIME", value_parser = moment)]
    until: Option<Timestamp>,
}

impl CallFilters {
    /// The names that the search looks for.
    fn names(&self) -> SearchedNames {
        SearchedNames {
            caller: self.caller.as_deref().map(plain_name).map(str::to_owned),
            server: self.server.clone(),
            tool: self.tool.clone(),
        }
    }
}

/// The parameter that asks for this outcome.
fn outcome(text: &str) -> Result<(&'static str, String), String> {
    match text.parse::<CallRecordOutcome>() {
        Ok(outcome) => Ok(("outcome", outcome.to_string())),
        Err(_) if text == "failed" => Ok(("failed", true.to_string())),
        Err(_) => Err("expected answered, tool_error, refused, cancelled, lost or failed".to_owned()),
    }
}

/// A time, or how long ago it was.
pub(crate) fn moment(text: &str) -> Result<Timestamp, String> {
    let now: Timestamp = crate::system::now().into();
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let period = crate::duration::with_unit(text.strip_prefix('-').unwrap_or(text));
    match period {
        Some(period) => Ok(Timestamp::from_unix_ms(
            now.unix_ms() - sign * period.as_millis() as i64,
        )),
        None => text.parse().map_err(|_| {
            "expected a time such as 2026-12-01T00:00:00Z, or a period such as 2w, 30d, 12h, 5m or 20s"
                .to_owned()
        }),
    }
}

pub async fn run(client: &Client, mut command: CallCommand, output: Output) -> Result<ExitCode, CliError> {
    if let CallCommand::List { wanted, .. } | CallCommand::Export { wanted } = &mut command
        && let Some(tool) = &mut wanted.tool
    {
        *tool = tool_name::pattern(client, tool, wanted.server.as_slice()).await?;
    }
    match command {
        CallCommand::Summary(args) => call_summary::run(client, args, output).await?,
        CallCommand::Show { id } => return show(client, &id, output).await,
        CallCommand::Cancel { id } => return running_calls::cancel(client, &id, output).await,
        CallCommand::List { running: true, .. } => {
            let page = running_calls::list(client).await?;
            output.show(json!(page), |page| running_calls::describe_list(&page))?;
            warn_of_missing(client, "calls", page.unanswered, output).await;
        }
        CallCommand::List { wanted, limit, .. } => {
            let names = wanted.names();
            let shows_running = wanted == CallFilters::default() && !output.json;
            let answer = search(client, "call-records", parameters(wanted, limit), limit).await;
            if answer
                .as_ref()
                .is_err_and(|error| error.has_code(Code::Forbidden))
            {
                output.note("to list running calls, use `troupe call list --running`");
            }
            let answer = answer?;
            let mut shows_records = true;
            if shows_running
                && let Ok(page) = running_calls::list(client).await
                && !page.items.is_empty()
            {
                output.show(json!(page), |page| running_calls::describe_list(&page))?;
                // "no calls" would contradict this table.
                shows_records = answer["items"] != json!([]);
            }
            let page: CallRecordPage = serde_json::from_value(answer.clone()).unwrap_or_default();
            if shows_records {
                output.show(answer, describe)?;
            }
            warn_of_missing(client, "calls", page.unanswered, output).await;
            if page.items.is_empty() {
                unknown_names::warn_of_search(client, &names, output).await;
            }
        }
        CallCommand::Export { wanted } => {
            export::<CallRecord>(client, "call-records", "calls", parameters(wanted, EXPORT_PAGE)).await?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Long calls and call records have IDs of the same form.
async fn show(client: &Client, id: &str, output: Output) -> Result<ExitCode, CliError> {
    let no_long_call = match running_calls::show(client, id, output).await {
        // Call records can be read without a majority.
        Err(error) if error.has_code(Code::LongCallNotFound) || error.has_code(Code::NoQuorum) => error,
        shown => return shown,
    };
    let no_record = [Code::NotFound, Code::Forbidden, Code::InvalidSetting];
    match client.get(&["call-records", id], &[]).await {
        Ok(answer) => output.show(answer, describe_explanation)?,
        Err(error) if no_record.into_iter().any(|code| error.has_code(code)) => {
            output.note("no call record that you can read has this ID");
            return Err(no_long_call);
        }
        Err(error) => return Err(error),
    }
    Ok(ExitCode::SUCCESS)
}

fn describe_explanation(explanation: CallExplanation) -> String {
    let record = explanation.record;
    let rule = explanation.decider.and_then(|decider| decider.rule);
    let guards = (!record.guards.is_empty()).then(|| record.guards.join("; "));
    let arguments = record.arguments.as_ref().map(ToString::to_string);
    let facts = [
        ("call", Some(called(&record))),
        ("outcome", Some(describe_outcome(&record))),
        (
            "status",
            record.http_status.map(|status| format!("HTTP {status}")),
        ),
        ("time", Some(record.at.to_string())),
        ("duration", took(&record)),
        ("client", Some(record.principal)),
        ("user", record.user),
        ("interface", record.via),
        ("node", Some(explanation.node_name)),
        ("rule", rule.or(record.rule)),
        ("approver", record.approved_by),
        ("guards", guards),
        ("arguments", arguments.or(record.arguments_hash)),
        ("trace", record.correlation_id.map(|id| id.to_string())),
    ];
    let mut lines = vec![in_one_line(&explanation.sentence), String::new()];
    for (name, value) in facts {
        lines.extend(value.map(|value| format!("{name:<11}{}", in_one_line(&value))));
    }
    lines.join("\n")
}

/// Warns that records may be missing, because nodes did not respond. JSON has the IDs of these nodes.
pub(crate) async fn warn_of_missing(
    client: &Client,
    what: &str,
    mut unanswered: Vec<NodeId>,
    output: Output,
) {
    if unanswered.is_empty() || output.json {
        return;
    }
    unanswered.sort_unstable();
    unanswered.dedup();
    let names = NodeNames::of(client, output).await.unwrap_or_default();
    let missing = names.missing(&unanswered);
    output.note(&format!(
        "warning: some {what} may be missing; {}",
        missing.trim_end()
    ));
}

#[derive(Deserialize)]
struct ExportedPage<T> {
    items: Vec<T>,
    next_cursor: Option<String>,
    #[serde(default)]
    unanswered: Vec<NodeId>,
}

/// The first `limit` matches as one page. A node ends a page early when it has read a lot, so this follows the cursor.
pub(crate) async fn search(
    client: &Client,
    route: &str,
    mut query: Vec<(&'static str, String)>,
    limit: u32,
) -> Result<Value, CliError> {
    let mut items: Vec<Value> = Vec::new();
    let mut unanswered = BTreeSet::new();
    loop {
        let mut answer = client.get(&[route], &query).await?;
        let page =
            ExportedPage::<Value>::deserialize(&answer).map_err(|error| CliError::unknown_format(&error))?;
        items.extend(page.items);
        unanswered.extend(page.unanswered);
        let missing = (limit as usize).saturating_sub(items.len());
        let (Some(cursor), 1..) = (page.next_cursor, missing) else {
            if !unanswered.is_empty() {
                answer["unanswered"] = json!(unanswered);
            }
            answer["items"] = items.into();
            return Ok(answer);
        };
        query.retain(|(name, _)| !matches!(*name, "cursor" | "limit"));
        query.extend([("cursor", cursor), ("limit", missing.to_string())]);
    }
}

/// Prints all pages of a list as JSON lines, and returns whether the output is complete.
pub(crate) async fn export<T: Serialize + DeserializeOwned>(
    client: &Client,
    route: &str,
    what: &str,
    mut query: Vec<(&'static str, String)>,
) -> Result<bool, CliError> {
    let lines = Output { json: true };
    let mut unanswered = Vec::new();
    loop {
        let page = client.get(&[route], &query).await?;
        let page: ExportedPage<T> =
            serde_json::from_value(page).map_err(|error| CliError::unknown_format(&error))?;
        for record in &page.items {
            if lines.line(record, |_| String::new()).is_err() {
                return Ok(false); // the reader has closed the pipe
            }
        }
        unanswered.extend(page.unanswered);
        let Some(cursor) = page.next_cursor else {
            let is_complete = unanswered.is_empty();
            // The lines have no place for the warning.
            warn_of_missing(client, what, unanswered, Output { json: false }).await;
            return Ok(is_complete);
        };
        query.retain(|(name, _)| *name != "cursor");
        query.push(("cursor", cursor));
    }
}

fn parameters(wanted: CallFilters, limit: u32) -> Vec<(&'static str, String)> {
    let given = [
        ("caller", wanted.caller),
        ("server", wanted.server),
        ("tool", wanted.tool),
        ("since", wanted.since.map(|since| since.to_string())),
        ("until", wanted.until.map(|until| until.to_string())),
        ("limit", Some(limit.to_string())),
    ];
    given
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?)))
        .chain(wanted.outcome)
        .collect()
}

pub(crate) fn describe(page: CallRecordPage) -> String {
    let mut table = Table::new(&[
        "time",
        "caller",
        "call",
        "outcome",
        "duration",
        "id",
        "decided by",
    ]);
    for record in page.items {
        let decider = record.decided_by.as_ref();
        table.row([
            record.at.to_string(),
            record.user.clone().unwrap_or_else(|| record.principal.clone()),
            called(&record),
            describe_outcome(&record),
            or_dash(took(&record)),
            record.id.to_string(),
            or_dash(decider.map(|decider| in_one_line(&format!("{} {}", decider.kind, decider.name)))),
        ]);
    }
    table.or("no calls")
}

fn is_unknown(record: &CallRecord) -> bool {
    record.code == Some(Code::CallOutcomeUnknown.to_string())
}

fn describe_outcome(record: &CallRecord) -> String {
    if let (Some(code), Some(status)) = (&record.code, record.http_status) {
        return format!("{} ({code}): HTTP {status}", record.outcome);
    }
    match record.code.as_ref().or(record.error.as_ref()) {
        Some(code) if is_unknown(record) => format!("{} ({code}): outcome unknown", record.outcome),
        Some(cause) => format!("{} ({cause})", record.outcome),
        None => record.outcome.to_string(),
    }
}

fn took(record: &CallRecord) -> Option<String> {
    (!is_unknown(record)).then(|| duration(record.duration_us / 1_000))
}

/// What was called: `shop__order`, or with its method if it is no tool.
fn called(record: &CallRecord) -> String {
    let name = record.name.as_deref().unwrap_or_default();
    match record.method.as_str() {
        "tools/call" => format!("{}__{name}", record.server),
        method => format!("{} {method} {name}", record.server),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn times_may_be_relative() {
        let day_ago = moment("1d").unwrap().unix_ms();
        let now = crate::system::now().as_millisecond();
        assert!((86_400_000..86_460_000).contains(&(now - day_ago)));
        assert_eq!(
            moment("2026-12-01T00:00:00Z").unwrap().unix_ms(),
            1_796_083_200_000
        );
        let recent = moment("20s").unwrap().unix_ms();
        let age_ms = crate::system::now().as_millisecond() - recent;
        assert!((20_000..80_000).contains(&age_ms), "{age_ms}");
        let week_ago = moment("1w").unwrap().unix_ms();
        assert!(week_ago < day_ago - 5 * 86_400_000);
        assert!(moment("1h30m").unwrap() < moment("1h").unwrap());
        assert!(moment("-1h").unwrap() > moment("0s").unwrap());
        assert!(moment("yesterday").is_err());
    }

    #[test]
    fn every_filter_is_a_parameter_of_the_api() {
        let wanted = CallFilters {
            caller: Some("ana".to_owned()),
            server: Some("shop".to_owned()),
            tool: Some("order".to_owned()),
            outcome: outcome("refused").ok(),
            since: Some(Timestamp::from_unix_ms(0)),
            until: Some(Timestamp::from_unix_ms(1)),
        };
        let query: serde_json::Map<_, _> = parameters(wanted, 5)
            .into_iter()
            .map(|(name, value)| match name {
                "limit" => (name.to_owned(), 5.into()),
                _ => (name.to_owned(), value.into()),
            })
            .collect();
        let query: troupe_protocol::call_record::CallRecordQuery =
            serde_json::from_value(query.into()).unwrap();
        assert_eq!((query.limit, query.caller.as_deref()), (Some(5), Some("ana")));
    }
}
