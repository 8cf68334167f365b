//! `troupe tool …`

use std::{process::ExitCode, time::Duration};

use clap::Subcommand;
use serde_json::{Value, json};
use troupe_protocol::error::Code;
use troupe_protocol::{
    api::{CallToolResponse, Page},
    routing::{ToolMatch, ToolOutcomes},
};

use super::held_tools;
use crate::assistant::offer::{self, ModelWork};
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, ago, in_one_line, shortened};
use crate::{running_calls, tool_name, tool_result, unknown_names};

/// Time after which `troupe tool call` says how to get the result of a long call later.
const NOTE_AFTER: Duration = Duration::from_secs(3);

mod allowed;
mod arguments;

const DESCRIPTION_CHARS_MAX: usize = 80;
/// How the list of a server's tools is refused. A server that is hidden from the caller is not found.
const REFUSALS: [Code; 3] = [Code::Unauthenticated, Code::AccessDenied, Code::ServerNotFound];

#[derive(Debug, Subcommand)]
pub enum ToolCommand {
    /// List the tools of all online servers.
    #[command(alias = "ls")]
    List {
        /// List only tools with all of these words in server, name, title or description. Put several words in quotes.
        search: Option<String>,
        /// Show only the tools of this server.
        #[arg(long)]
        server: Option<String>,
        /// Maximum number of tools.
        #[arg(long, default_value_t = 200)]
        limit: u32,
    },
    /// Find the tools that fit a task best.
    Find {
        /// Task in your own words, such as "close an issue".
        query: String,
        /// Maximum number of tools.
        #[arg(long, default_value_t = 5)]
        limit: u32,
    },
    /// Show success rates of tools that Troupe selected. Between similar tools, Troupe prefers the more successful one.
    Outcomes {
        /// Show only the tools of this server.
        #[arg(long)]
        server: Option<String>,
    },
    /// Reset the success rates of a tool, of a server, or of all servers.
    Forget {
        /// Name of the server, or a tool as SERVER/TOOL; not needed with --all.
        #[arg(required_unless_present = "all")]
        server: Option<String>,
        /// Name of the tool [default: all tools of the server].
        tool: Option<String>,
        /// Reset the success rates of all servers.
        #[arg(long, conflicts_with = "server")]
        all: bool,
    },
    /// List the tools that you have allowed for good, so that your chats call them without asking.
    Allowed {
        /// Have your chats ask again before they call this tool.
        #[arg(long, value_name = "SERVER/TOOL")]
        revoke: Option<String>,
    },
    /// Call a tool and print its result.
    ///
    /// A bare TOOL is enough if only one available server has a tool of this name. SERVER__TOOL works, too.
    #[command(
        override_usage = "troupe tool call <SERVER>/<TOOL> [ARGUMENTS]...\n       troupe tool call <SERVER> <TOOL> [ARGUMENTS]..."
    )]
    Call {
        /// Tool as SERVER/TOOL, or the name of its server.
        server: String,
        /// Name of the tool (not needed after SERVER/TOOL), then the arguments: NAME=VALUE pairs or one JSON object.
        #[arg(value_name = "ARGUMENTS")]
        rest: Vec<String>,
    },
}

pub async fn run(client: &Client, command: ToolCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        ToolCommand::List {
            search,
            server,
            limit,
        } => {
            let mut query = vec![("limit", limit.to_string())];
            query.extend(search.map(|search| match tool_name::split(&search) {
                Some((server, tool)) => ("search", format!("{server} {tool}")),
                None => ("search", search),
            }));
            query.extend(server.clone().map(|server| ("server", server)));
            let page = client.get(&["tools"], &query).await?;
            let is_cut = page["next_cursor"].is_string();
            let total = page["total"].clone();
            output.show(page, |page: Page<Value>| describe_list(&page))?;
            if is_cut {
                output.note(&format!(
                    "not all {total} tools are shown; raise --limit, or use --server"
                ));
            }
            if let Some(server) = &server
                && total == 0
            {
                let names = unknown_names::ReferencedNames {
                    servers: vec![server.clone()],
                    tools: Vec::new(),
                };
                unknown_names::warn(client, &[names], output).await;
            }
            held_tools::note(client, server.as_deref(), output).await;
        }
        ToolCommand::Find { query, limit } => {
            let query = [("q", query), ("limit", limit.to_string())];
            let found = client.get(&["tools", "search"], &query).await?;
            output.show(found, |found: Page<ToolMatch>| describe_found(&found.items))?;
            offer::note(client, ModelWork::ToolSearch, output).await;
        }
        ToolCommand::Outcomes { server } => {
            let query: Vec<_> = server.map(|server| ("server", server)).into_iter().collect();
            let outcomes = client.get(&["tools", "outcomes"], &query).await?;
            output.show(outcomes, |page: Page<ToolOutcomes>| describe_outcomes(page.items))?;
        }
        ToolCommand::Forget { server, tool, .. } => {
            let mut query = Vec::new();
            if let Some(server) = server {
                let (server, tool) =
                    tool_name::server_or_one(client, &tool_name::joined(server, tool)).await?;
                let names = unknown_names::ReferencedNames {
                    servers: vec![server.clone()],
                    tools: tool.iter().cloned().collect(),
                };
                unknown_names::warn(client, &[names], output).await;
                query.push(("server", server));
                query.extend(tool.map(|tool| ("tool", tool)));
            }
            let answer = client.delete_with(&["tools", "outcomes"], &query).await?;
            output.show(answer, |_: Value| "reset the success rates".to_owned())?;
        }
        ToolCommand::Allowed { revoke: None } => allowed::list(client, output).await?,
        ToolCommand::Allowed { revoke: Some(name) } => allowed::revoke(client, &name, output).await?,
        ToolCommand::Call { server, rest } => return call(client, &server, &rest, output).await,
    }
    Ok(ExitCode::SUCCESS)
}

fn describe_list(page: &Page<Value>) -> String {
    let mut table = Table::new(&["server", "tool", "description"]);
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    for tool in &page.items {
        let description = shortened(
            &in_one_line(tool["description"].as_str().unwrap_or_default()),
            DESCRIPTION_CHARS_MAX,
        );
        let name = if tool["tool"].is_string() {
            &tool["tool"]
        } else {
            &tool["name"]
        };
        table.row([text(&tool["server"]), text(name), description]);
    }
    table.or("no tools")
}

fn describe_found(found: &[ToolMatch]) -> String {
    let mut table = Table::new(&["score", "server", "tool", "description"]);
    for tool in found {
        table.row([
            format!("{:.2}", tool.score),
            tool.server.clone(),
            tool.tool.clone(),
            shortened(&tool.description, DESCRIPTION_CHARS_MAX),
        ]);
    }
    table.or("no matching tool")
}

fn describe_outcomes(outcomes: Vec<ToolOutcomes>) -> String {
    let mut table = Table::new(&[
        "server",
        "tool",
        "succeeded",
        "failed",
        "corrected",
        "score",
        "last call",
    ]);
    for tool in outcomes {
        table.row([
            tool.server,
            tool.tool,
            format!("{:.1}", tool.succeeded),
            format!("{:.1}", tool.failed),
            format!("{:.1}", tool.corrected),
            format!("{:+.2}", tool.standing),
            ago(tool.last_at),
        ]);
    }
    table.or("no calls yet")
}

async fn call(client: &Client, first: &str, rest: &[String], output: Output) -> Result<ExitCode, CliError> {
    let ((server, tool), words) = match rest {
        [tool, words @ ..] if tool_name::split(first).is_none() && !tool.contains(['=', '{']) => {
            ((first.to_owned(), tool.clone()), words)
        }
        words => (tool_name::one(client, first).await?, words),
    };
    let server = server.as_str();
    let tool = tool.as_str();
    let input_schema = if arguments::are_json(words) || words.is_empty() {
        Value::Null
    } else {
        input_schema(client, server, tool).await?
    };
    let body = json!({ "arguments": arguments::read(words, &input_schema)? });
    let path = ["servers", server, "tools", tool, "call"];
    let noting = async {
        tokio::time::sleep(NOTE_AFTER).await;
        running_calls::note_long_call(client, server, tool, output).await;
        std::future::pending().await
    };
    let answer = tokio::select! {
        answer = client.post_call(&path, &body) => answer,
        never = noting => never,
    };
    // Each server has its own way to say that it lacks a tool.
    let may_be_misspelt = match &answer {
        Ok(answer) => answer["result"]["isError"] == true,
        Err(error) => error.has_code(Code::ToolNotFound) || error.has_code(Code::UpstreamError),
    };
    if may_be_misspelt {
        unknown_names::warn_of_tools(client, server, vec![tool.to_owned()], output).await;
    }
    let answer = answer?;
    let exit_code = tool_result::exit_code(&answer["result"]);
    output.show(answer, |answer: CallToolResponse| {
        let result = serde_json::from_str(answer.result.get()).unwrap_or_default();
        if let Some(note) = tool_result::note_on_files(&result) {
            output.note(note);
        }
        tool_result::describe(&result)
    })?;
    Ok(exit_code)
}

/// The tool's input schema; `null` if the server does not list the tool, which the call itself reports.
async fn input_schema(client: &Client, server: &str, tool: &str) -> Result<Value, CliError> {
    let mut listed = match client.get(&["servers", server, "tools"], &[]).await {
        // The call is refused, too, and only that refusal is recorded.
        Err(error) if REFUSALS.into_iter().any(|code| error.has_code(code)) => return Ok(Value::Null),
        listed => listed?,
    };
    let mut tools = listed["items"].as_array_mut().into_iter().flatten();
    let found = tools.find(|listed| listed["name"] == tool);
    Ok(found.map_or(Value::Null, |found| found["inputSchema"].take()))
}
