//! `troupe user show`

use std::process::ExitCode;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::json;
use troupe_protocol::{
    access::{AccessMatrix, ClientSummary},
    api::{PAGE_ITEMS_MAX, Page},
    call_record::CallRecordPage,
    console::{Attention, CallHistory, Overview},
    error::Code,
    limits::CallerLimit,
};

use super::{key, limit};
use crate::client::Client;
use crate::cluster::call;
use crate::error::CliError;
use crate::output::{Output, Table, ago, counted, or_dash};

const PERIOD_S: u32 = 86_400;
const LATEST_CALLS: u32 = 10;

/// The parts that the caller may read.
#[derive(Serialize, Deserialize)]
struct UserDetails {
    #[serde(flatten)]
    summary: ClientSummary,
    warnings: Vec<Attention>,
    limits: Option<Page<CallerLimit>>,
    rights: Option<AccessMatrix>,
    calls: Option<CallHistory>,
    latest_calls: Option<CallRecordPage>,
}

pub async fn run(client: &Client, name: &str, output: Output) -> Result<ExitCode, CliError> {
    let summary = client.get(&["users", name, "summary"], &[]).await?;
    let summary: ClientSummary =
        serde_json::from_value(summary).map_err(|error| CliError::unknown_format(&error))?;
    let mut limits = None;
    let mut rights = None;
    if let Some(caller) = summary.caller.as_ref().map(ToString::to_string) {
        let all = [("limit", PAGE_ITEMS_MAX.to_string())];
        limits = part(client, &["users", &caller, "limits"], &all).await?;
        rights = part(client, &["access", "matrix"], &[("caller", caller)]).await?;
    }
    let filter = &summary.calls_filter;
    let query = [("client", filter.clone()), ("period_s", PERIOD_S.to_string())];
    let calls: Option<CallHistory> = part(client, &["call-history"], &query).await?;
    let query = [("caller", filter.clone()), ("limit", LATEST_CALLS.to_string())];
    let mut latest_calls: Option<CallRecordPage> = part(client, &["call-records"], &query).await?;
    if latest_calls.is_none() {
        latest_calls = part(client, &["call-history", "calls"], &query).await?;
    }
    let overview: Option<Overview> = part(client, &["overview"], &[]).await?;
    let mut warnings = overview.unwrap_or_default().warnings;
    warnings.retain(|found| {
        let mut named = found.clients.iter().chain(&found.client);
        named.any(|name| summary.counted_as.contains(name))
    });
    let CallRecordPage {
        items, unanswered, ..
    } = latest_calls.clone().unwrap_or_default();
    let has_calls = !items.is_empty() || calls.as_ref().is_some_and(|calls| calls.total.calls > 0);
    let is_found =
        summary.caller.is_some() || !summary.revoked_keys.is_empty() || has_calls || !warnings.is_empty();
    let shown = UserDetails {
        summary,
        warnings,
        limits,
        rights,
        calls,
        latest_calls,
    };
    output.show(json!(shown), describe)?;
    call::warn_of_missing(client, "calls", unanswered, output).await;
    Ok(if is_found {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

/// `None` if the caller may not read this part, or if call records are off.
async fn part<T: DeserializeOwned>(
    client: &Client,
    path: &[&str],
    query: &[(&str, String)],
) -> Result<Option<T>, CliError> {
    match client.get(path, query).await {
        Err(error) if error.has_code(Code::Forbidden) || error.has_code(Code::InvalidSetting) => Ok(None),
        answer => serde_json::from_value(answer?).map_err(|error| CliError::unknown_format(&error)),
    }
}

fn describe(shown: UserDetails) -> String {
    let summary = shown.summary;
    let mut head = vec![format!("{}: {}", summary.name, summary.description)];
    for other in &summary.namesakes {
        head.push(format!(
            "{other} has or had one of this client's names, so totals and warnings can mix their calls."
        ));
    }
    for Attention { warning, .. } in &shown.warnings {
        head.push(format!("{}: {}", warning.severity, warning.text));
    }
    for key in &summary.revoked_keys {
        let when = ago(key.revoked_at);
        head.push(format!("The key {} was revoked {when}.", key.name));
    }
    let mut parts = vec![head.join("\n")];
    if let (Some(caller), Some(limits), Some(rights)) = (summary.caller, shown.limits, shown.rights) {
        parts.push(format!("Limits:\n{}", limit::describe_usage(limits.items)));
        parts.push(format!("Keys:\n{}", key::describe_list(summary.keys)));
        parts.push(format!("What {caller} may use:\n{}", describe_rights(&rights)));
    }
    parts.push(match &shown.calls {
        Some(calls) => describe_calls(calls),
        None => "Warnings and totals of calls need the role operator.".to_owned(),
    });
    if let Some(page) = shown.latest_calls {
        parts.push(format!("Latest calls:\n{}", call::describe(page)));
    }
    let parts: Vec<&str> = parts.iter().map(|part| part.trim_end()).collect();
    parts.join("\n\n")
}

fn describe_rights(rights: &AccessMatrix) -> String {
    let mut table = Table::new(&["server", "calls", "rules"]);
    let calls = rights.rows.iter().flat_map(|row| &row.calls);
    let cells = calls.zip(rights.rules.iter().flatten());
    for (server, (calls, rules)) in rights.servers.iter().zip(cells) {
        let rules: Vec<String> = rules.iter().map(ToString::to_string).collect();
        let calls = or_dash((!calls.is_empty()).then_some(calls));
        table.whole_row([server.clone(), calls, rules.join(", ")]);
    }
    table.or("no servers") + &rights.warnings.join("\n")
}

fn describe_calls(history: &CallHistory) -> String {
    let mut causes = Table::new(&["calls", "server", "error"]);
    for group in &history.errors {
        let calls = group.totals.calls.to_string();
        causes.row([calls, group.server.clone(), group.name.clone()]);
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
