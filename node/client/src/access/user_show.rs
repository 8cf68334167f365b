//! `troupe user show`

use std::process::ExitCode;

use serde::Deserialize;
use serde_json::{Value, json};
use troupe_protocol::{
    access::{AccessMatrix, ClientSummary},
    api::{PAGE_ITEMS_MAX, Page, Warning},
    console::CallHistory,
    error::Code,
    limits::CallerLimit,
};

use super::{key, limit};
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, ago, counted, or_dash, quoted};

const PERIOD_S: u32 = 86_400;

/// The parts that the caller may read.
#[derive(Deserialize)]
struct Shown {
    #[serde(flatten)]
    summary: ClientSummary,
    warnings: Vec<Warning>,
    limits: Option<Page<CallerLimit>>,
    rights: Option<AccessMatrix>,
    calls: Option<CallHistory>,
}

pub async fn run(client: &Client, name: &str, output: Output) -> Result<ExitCode, CliError> {
    let mut shown = client.get(&["users", name, "summary"], &[]).await?;
    let summary = ClientSummary::deserialize(&shown).map_err(|error| CliError::unknown_format(&error))?;
    if let Some(caller) = summary.caller.as_ref().map(ToString::to_string) {
        let all = [("limit", PAGE_ITEMS_MAX.to_string())];
        shown["limits"] = client.get(&["users", &caller, "limits"], &all).await?;
        shown["rights"] = client.get(&["access", "matrix"], &[("caller", caller)]).await?;
    }
    let query = [
        ("client", summary.calls_filter),
        ("period_s", PERIOD_S.to_string()),
    ];
    shown["calls"] = if_permitted(client.get(&["call-history"], &query).await)?;
    let overview = if_permitted(client.get(&["overview"], &[]).await)?;
    let is_about = |warning: &&Value| {
        let clients = warning["clients"].as_array().into_iter().flatten();
        let mut named = clients.chain([&warning["client"]]).filter_map(Value::as_str);
        named.any(|name| summary.counted_as.iter().any(|own| own == name))
    };
    let warnings = overview["warnings"].as_array().into_iter().flatten();
    let warnings: Vec<&Value> = warnings.filter(is_about).collect();
    let has_calls = shown["calls"]["total"]["calls"]
        .as_u64()
        .is_some_and(|calls| calls > 0);
    let is_found =
        summary.caller.is_some() || !summary.revoked_keys.is_empty() || has_calls || !warnings.is_empty();
    shown["warnings"] = json!(warnings);
    output.show(shown, in_words)?;
    Ok(if is_found {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

/// An auditor need not be an operator.
fn if_permitted(answer: Result<Value, CliError>) -> Result<Value, CliError> {
    match answer {
        Err(error) if error.has_code(Code::Forbidden) => Ok(Value::Null),
        answer => answer,
    }
}

fn in_words(shown: Shown) -> String {
    let summary = shown.summary;
    let mut head = vec![format!("{}: {}", summary.name, summary.description)];
    for other in &summary.namesakes {
        head.push(format!(
            "{other} has or had one of this client's names, so totals and warnings can mix their calls."
        ));
    }
    for warning in &shown.warnings {
        head.push(format!("{}: {}", warning.severity, warning.text));
    }
    for key in &summary.revoked_keys {
        head.push(format!(
            "The key {} was revoked {}.",
            key.name,
            ago(key.revoked_at)
        ));
    }
    let mut parts = vec![head.join("\n")];
    if let (Some(caller), Some(limits), Some(rights)) = (summary.caller, shown.limits, shown.rights) {
        parts.push(format!("Limits:\n{}", limit::usage_in_words(limits.items)));
        parts.push(format!("Keys:\n{}", key::list_in_words(summary.keys)));
        parts.push(format!("What {caller} may use:\n{}", rights_in_words(&rights)));
    }
    parts.push(match &shown.calls {
        Some(calls) => calls_in_words(calls),
        None => "Warnings and totals of calls need the role operator.".to_owned(),
    });
    if !summary.counted_as.is_empty() {
        parts.push(format!(
            "Calls count under these names: {}. To list them, run `troupe call list --caller {}`.",
            summary.counted_as.join(", "),
            quoted(&summary.calls_filter)
        ));
    }
    let parts: Vec<&str> = parts.iter().map(|part| part.trim_end()).collect();
    parts.join("\n\n")
}

fn rights_in_words(rights: &AccessMatrix) -> String {
    let mut table = Table::new(&["server", "calls", "rules"]);
    let calls = rights.rows.iter().flat_map(|row| &row.calls);
    for ((server, calls), rules) in rights
        .servers
        .iter()
        .zip(calls)
        .zip(rights.rules.iter().flatten())
    {
        let rules: Vec<String> = rules.iter().map(ToString::to_string).collect();
        let calls = or_dash((!calls.is_empty()).then_some(calls));
        table.whole_row([server.clone(), calls, rules.join(", ")]);
    }
    table.or("no servers") + &rights.warnings.join("\n")
}

fn calls_in_words(history: &CallHistory) -> String {
    let mut causes = Table::new(&["calls", "server", "error"]);
    for group in &history.errors {
        causes.row([
            group.totals.calls.to_string(),
            group.server.clone(),
            group.name.clone(),
        ]);
    }
    let total = &history.total;
    format!(
        "{} in the last 24 hours: {} failed, {} refused, {} cancelled\n{}",
        counted(total.calls, "call"),
        total.failed,
        total.refused,
        total.cancelled,
        causes.or("")
    )
}
