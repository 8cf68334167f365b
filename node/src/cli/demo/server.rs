//! An example server: MCP over standard input and output, with a table of `examples.toml` as its data.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeSet,
    process::ExitCode,
    time::Duration,
};

use futures::{StreamExt, stream};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use troupe_client::error::CliError;
use troupe_protocol::{
    jsonrpc::code,
    mcp::{ProtocolVersion, method},
};
use troupe_words::analysis::terms;

use super::{
    examples::{Examples, Fields, Server, Tool},
    failed,
};

/// The command of the program that runs an example server; hidden from people.
pub const COMMAND: &str = "demo-server";
const CALLS_IN_FLIGHT_MAX: usize = 64;

/// Serves until the input ends.
pub async fn run(name: &str) -> Result<ExitCode, CliError> {
    let examples = Examples::read()?;
    let unknown = || CliError::Usage(format!("the demo has no server {name:?}"));
    let server = examples.server(name).ok_or_else(unknown)?;
    let table = &RefCell::new(server.table());
    let calls = &Cell::new(0);
    let lines = stream::unfold(
        BufReader::new(tokio::io::stdin()).lines(),
        |mut lines| async move { Some((lines.next_line().await.ok()??, lines)) },
    );
    let responses = lines.map(|line| respond(server, table, calls, line));
    let mut responses = std::pin::pin!(responses.buffer_unordered(CALLS_IN_FLIGHT_MAX));
    let mut stdout = tokio::io::stdout();
    while let Some(response) = responses.next().await {
        if let Some(response) = response {
            let written = stdout.write_all(format!("{response}\n").as_bytes()).await;
            written
                .and(stdout.flush().await)
                .map_err(failed("cannot respond"))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// `None` for a message that is no request.
async fn respond(
    server: &Server,
    table: &RefCell<Vec<Fields>>,
    calls: &Cell<u32>,
    line: String,
) -> Option<Value> {
    let request: Value = serde_json::from_str(&line).ok()?;
    let id = request.get("id")?;
    let params = &request["params"];
    let error = |code: i64, message: &str| {
        Some(json!({ "jsonrpc": "2.0", "id": id, "error": { "code": code, "message": message } }))
    };
    let result = match request["method"].as_str()? {
        method::INITIALIZE => json!({
            "protocolVersion": ProtocolVersion::LATEST_LEGACY.to_string(),
            "capabilities": { "tools": {} },
            "serverInfo": { "name": server.name, "version": env!("CARGO_PKG_VERSION") },
        }),
        method::PING => json!({}),
        method::TOOLS_LIST => {
            let table = server.table();
            json!({ "tools": Vec::from_iter(server.tools.iter().map(|tool| definition(tool, &table))) })
        }
        method::TOOLS_CALL => {
            let Some(tool) = params["name"].as_str().and_then(|name| server.tool(name)) else {
                return error(code::INVALID_PARAMS, "unknown tool");
            };
            let latency_ms = fastrand::u64(server.latency_ms / 2..=server.latency_ms * 3 / 2);
            tokio::time::sleep(Duration::from_millis(latency_ms)).await;
            // Counted, so that every run of the demo has the same share of failures.
            calls.set(calls.get().wrapping_add(1));
            let outcome = match &server.failure {
                Some(failure) if calls.get().is_multiple_of(failure.one_in) => Err(failure.text.clone()),
                _ => call(tool, &mut table.borrow_mut(), &params["arguments"]),
            };
            let is_error = outcome.is_err();
            let text = outcome.map_or_else(|text| text, |found| found.to_string());
            json!({ "content": [{ "type": "text", "text": text }], "isError": is_error })
        }
        _ => return error(code::METHOD_NOT_FOUND, "method not found"),
    };
    Some(json!({ "jsonrpc": "2.0", "id": id, "result": result }))
}

/// An argument has the type of its column; an optional one lists the values of the column.
fn definition(tool: &Tool, table: &[Fields]) -> Value {
    let mut properties = Fields::new();
    for (name, description) in tool.required.iter().chain(&tool.optional) {
        let values = || table.iter().filter_map(|row| row.get(name));
        let kind = if values().any(Value::is_number) {
            "integer"
        } else {
            "string"
        };
        let mut property = json!({ "type": kind, "description": description });
        if tool.optional.contains_key(name) {
            property["enum"] = json!(BTreeSet::from_iter(values().filter_map(Value::as_str)));
        }
        properties.insert(name.clone(), property);
    }
    json!({
        "name": tool.name,
        "description": tool.description,
        "inputSchema": { "type": "object", "properties": properties, "required": Vec::from_iter(tool.required.keys()) },
        "annotations": { "readOnlyHint": tool.sets.is_empty(), "openWorldHint": false },
    })
}

/// The matching rows, after the change that the tool makes; or the text of an error.
fn call(tool: &Tool, table: &mut [Fields], arguments: &Value) -> Result<Value, String> {
    if let Some(name) = tool.required.keys().find(|name| arguments[name].is_null()) {
        return Err(format!("The argument {name} is missing."));
    }
    let plain = |value: &Value| {
        value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_lowercase)
    };
    let count_query_terms = |row: &Fields| {
        let row_terms = Vec::from_iter(row.values().flat_map(|value| terms(&plain(value))));
        let query_terms = terms(arguments["query"].as_str().unwrap_or_default());
        query_terms.iter().filter(|term| row_terms.contains(term)).count()
    };
    let most_query_terms = table.iter().map(count_query_terms).max().unwrap_or(0);
    let is_match = |row: &Fields| {
        let mut names = tool.required.keys().chain(tool.optional.keys());
        names.all(|name| match (&arguments[name], row.get(name)) {
            (Value::Null, _) => true,
            (wanted, Some(value)) => plain(value) == plain(wanted),
            (wanted, None) => {
                let has_phrase = row.values().any(|value| plain(value).contains(&plain(wanted)));
                has_phrase || (most_query_terms > 0 && count_query_terms(row) == most_query_terms)
            }
        })
    };
    let mut found = Vec::new();
    for row in table.iter_mut().filter(|row| is_match(row)) {
        row.extend(tool.sets.clone());
        found.push(Value::Object(row.clone()));
    }
    match found.len() {
        0 => {
            let known = Vec::from_iter(
                table
                    .iter()
                    .filter_map(|row| row.values().next())
                    .map(Value::to_string),
            );
            Err(format!(
                "Nothing matches. This example server knows only {}.",
                known.join(", ")
            ))
        }
        1 => Ok(found.remove(0)),
        _ => Ok(Value::Array(found)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_call_of_the_traffic_finds_rows() {
        let examples = Examples::read().unwrap();
        for traffic in examples.traffic.iter().chain([&examples.approval]) {
            let server = examples.server(&traffic.server).unwrap();
            let arguments = Value::Object(examples.arguments(traffic));
            let found = call(
                server.tool(&traffic.tool).unwrap(),
                &mut server.table(),
                &arguments,
            );
            assert!(found.is_ok(), "{} {arguments}: {found:?}", traffic.tool);
        }
    }

    #[test]
    fn a_search_finds_the_page_with_most_of_its_words() {
        let examples = Examples::read().unwrap();
        let wiki = examples.server("wiki").unwrap();
        let tool = wiki.tool("search_wiki").unwrap();
        let search = |query: &str| call(tool, &mut wiki.table(), &json!({ "query": query }));
        assert_eq!(search("Can customers return gear?").unwrap()["page"], "Returns");
        assert!(search("What is a joke?").is_err());
    }

    #[test]
    fn a_change_affects_only_the_named_row() {
        let examples = Examples::read().unwrap();
        let shop = examples.server("shop").unwrap();
        let mut table = shop.table();
        let mut run = |tool: &str, arguments: Value| call(shop.tool(tool).unwrap(), &mut table, &arguments);
        assert!(
            run("cancel_order", json!({}))
                .unwrap_err()
                .contains("order_number")
        );
        assert!(
            run("cancel_order", json!({ "order_number": 7 }))
                .unwrap_err()
                .contains("1041, 1042")
        );
        run("cancel_order", json!({ "order_number": 1045 })).unwrap();
        let cancelled = run("list_orders", json!({ "status": "Cancelled" })).unwrap();
        assert_eq!(cancelled["order_number"], 1045);
    }
}
