//! Running calls: `troupe call list --running`, `troupe call show` and `troupe call cancel`.

use std::process::ExitCode;

use serde_json::{Value, json};
use troupe_protocol::{
    api::{LongCallDetail, Page},
    error::Code,
    long_call::{LongCall, LongCallState},
    upstream::CallInFlight,
};

use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, duration, or_dash};
use crate::tool_result;

async fn page(client: &Client, path: &[&str]) -> Result<Page<CallInFlight>, CliError> {
    serde_json::from_value(client.get(path, &[]).await?).map_err(|error| CliError::unknown_format(&error))
}

/// The caller's own long calls and, for an operator, all running calls.
pub async fn list(client: &Client) -> Result<Page<CallInFlight>, CliError> {
    let own = page(client, &["me", "calls"]).await?;
    let mut all = match page(client, &["calls"]).await {
        Err(error) if error.has_code(Code::Forbidden) => return Ok(own),
        all => all?,
    };
    // Only the caller's own list has the messages of progress.
    all.items
        .retain(|call| own.items.iter().all(|own| own.long_call != call.long_call));
    all.items.extend(own.items);
    all.items.sort_by_key(|call| call.since);
    all.total = all.items.len() as u64;
    Ok(all)
}

pub fn describe_list(page: &Page<CallInFlight>) -> String {
    let mut table = Table::new(&["id", "caller", "call", "state", "duration", "progress"]);
    for call in &page.items {
        let id = match call.long_call {
            Some(id) => id.to_string(),
            None => format!("{}@{}", call.id, or_dash(call.node)),
        };
        let called = match &call.name {
            Some(name) if call.method == "tools/call" => format!("{}__{name}", call.server),
            _ => format!("{} {}", call.server, call.method),
        };
        table.row([
            id,
            or_dash(call.principal.as_ref()),
            called,
            describe_state(call.state.unwrap_or(LongCallState::Running)),
            duration(call.age_ms),
            or_dash(call.progress.as_ref()),
        ]);
    }
    table.or("no running calls")
}

fn describe_state(state: LongCallState) -> String {
    match state {
        LongCallState::Unknown => "outcome unknown".to_owned(),
        state => state.to_string().replace('_', " "),
    }
}

pub async fn show(client: &Client, id: &str, output: Output) -> Result<ExitCode, CliError> {
    let answer = client.get(&["me", "calls", id], &[]).await?;
    if !answer["error"].is_null() {
        let problem = serde_json::from_value(answer["error"].clone());
        return Err(problem.map_or_else(|error| CliError::unknown_format(&error), CliError::Problem));
    }
    let exit_code = tool_result::exit_code(&answer["result"]);
    output.show(answer, |LongCallDetail { call, result, .. }| match result {
        Some(result) => tool_result::describe(&serde_json::from_str(result.get()).unwrap_or_default()),
        None => match &call.progress {
            Some(progress) => format!("{} ({progress})", describe_state(call.state)),
            None => describe_state(call.state),
        },
    })?;
    Ok(exit_code)
}

pub async fn cancel(client: &Client, id: &str, output: Output) -> Result<ExitCode, CliError> {
    if let Some((number, node)) = id.split_once('@') {
        let query = [("node", node.to_owned())];
        client.delete_with(&["calls", number], &query).await?;
    } else if id.parse::<u64>().is_ok() {
        // The same number means another call at each node.
        return Err(CliError::usage(
            "this ID is incomplete; use NUMBER@NODE, as `troupe call list --running` shows it",
        ));
    } else {
        let not_own = match client.delete(&["me", "calls", id]).await {
            Ok(call) => {
                output.show(call, |call: LongCall| describe_cancelled(&call))?;
                return Ok(ExitCode::SUCCESS);
            }
            Err(error) if error.has_code(Code::LongCallNotFound) || error.has_code(Code::Forbidden) => error,
            Err(error) => return Err(error),
        };
        match client.delete(&["calls", id]).await {
            Err(error) if error.has_code(Code::Forbidden) => return Err(not_own),
            cancelled => cancelled?,
        };
    }
    output.show(json!({ "id": id }), |_: Value| format!("cancelled call {id}"))?;
    Ok(ExitCode::SUCCESS)
}

fn describe_cancelled(call: &LongCall) -> String {
    match call.state {
        LongCallState::Cancelled => format!("cancelled call {}", call.id),
        state => format!(
            "call {} had already ended ({}); discarded its result, so an equal call runs again",
            call.id,
            describe_state(state)
        ),
    }
}

/// Says how to get the result of a tool call, if it is a long call.
pub async fn note_long_call(client: &Client, server: &str, tool: &str, output: Output) {
    let Ok(own) = page(client, &["me", "calls"]).await else {
        return;
    };
    let is_of_tool =
        |call: &CallInFlight| call.server.as_str() == server && call.name.as_deref() == Some(tool);
    if own.items.iter().any(is_of_tool) {
        output.note("the call continues if you stop waiting; `troupe call list --running` then shows its ID, and `troupe call show ID` its result");
    }
}
