//! `troupe server set`

use std::{collections::BTreeMap, process::ExitCode};

use clap::Args;
use http::Method;
use serde_json::Value;
use troupe_protocol::server::{
    Accounts, ClearText, McpGeneration, OpenApiSource, ServerPatch, Sharing, TransportKind,
};

use super::{
    accounts,
    answer_within::AnswerWithinArgs,
    grpc::GrpcArgs,
    headings, key_value, local_files, openapi_document,
    placement::PlacementArgs,
    process::ProcessArgs,
    sharing,
    start::{START_TIME_MAX, WaitArgs, print_progress_during, read_report, show_server},
    tool_timeout,
};
use crate::change::{Change, ChangeArgs};
use crate::client::Client;
use crate::duration::milliseconds;
use crate::error::CliError;
use crate::header_option::header_value;
use crate::output::Output;
use crate::{Readers, unknown_names};

#[derive(Debug, Args)]
pub struct SetArgs {
    /// Name of the server.
    name: String,
    /// URL of the MCP server.
    #[arg(long, conflicts_with = "command")]
    url: Option<String>,
    /// HTTP header or gRPC metadata for requests to the server, such as X-Team=sales; can be repeated. Troupe stores
    /// the value encrypted. To insert a secret, write ${secret:NAME}; see `troupe secret`.
    #[arg(long = "header", value_name = "NAME=VALUE", value_parser = header_value, conflicts_with = "command")]
    headers: Vec<(String, String)>,
    /// Remove an HTTP header or gRPC metadata; can be repeated.
    #[arg(long = "unset-header", value_name = "NAME", conflicts_with = "command")]
    unset_headers: Vec<String>,
    /// Environment variable for COMMAND, such as LOG_LEVEL=debug; can be repeated. Troupe stores the value encrypted.
    /// To insert a secret, write ${secret:NAME}; see `troupe secret`.
    #[arg(long = "env", value_name = "NAME=VALUE", value_parser = key_value)]
    env: Vec<(String, String)>,
    /// Remove an environment variable; can be repeated.
    #[arg(long = "unset-env", value_name = "NAME")]
    unset_env: Vec<String>,
    /// Working directory of COMMAND; '' selects the node's working directory.
    #[arg(long, value_name = "DIR")]
    cwd: Option<String>,
    #[command(flatten)]
    wait: WaitArgs,
    #[command(flatten)]
    change: ChangeArgs,
    #[command(flatten)]
    process: ProcessArgs,
    /// Remove a permission of the sandbox: a path, a host, or a name of --install-env; can be repeated.
    #[arg(long, value_name = "PATH|HOST", help_heading = headings::SANDBOX)]
    disallow: Vec<String>,
    /// Timeout of tool calls, such as 30s; 0 selects the default (see upstream.call_timeout_ms in cluster.toml).
    #[arg(long, visible_alias = "call-timeout", value_name = "DURATION", value_parser = milliseconds::<u64>, help_heading = headings::TIMEOUTS)]
    call_timeout_ms: Option<u64>,
    /// Timeout of calls to one tool, such as search=10m; 0 selects the server's timeout
    /// (--call-timeout-ms). Can be repeated.
    #[arg(long = "tool-timeout-ms", visible_alias = "tool-timeout", value_name = "TOOL=DURATION", value_parser = tool_timeout, help_heading = headings::TIMEOUTS)]
    tool_timeouts_ms: Vec<(String, u32)>,
    #[command(flatten)]
    long_calls: AnswerWithinArgs,
    /// Timeout for starting the server and installing its packages; 0 selects upstream.start_timeout_ms
    /// in cluster.toml.
    #[arg(long, visible_alias = "start-timeout", value_name = "DURATION", value_parser = milliseconds::<u64>, help_heading = headings::TIMEOUTS)]
    start_timeout_ms: Option<u64>,
    /// Calls that share a connection to the server, or a process of COMMAND. shared: all calls; per_principal: calls by
    /// the same user or key; per_session: calls in the same window of `troupe connect` or the same MCP session. A client
    /// with neither shares its user's connection or process.
    #[arg(long, value_name = "MODE", value_parser = sharing, help_heading = headings::SHARING)]
    sharing: Option<Sharing>,
    /// Account for calls to the server. shared: one account for all callers; personal: each user connects an account
    /// with `troupe account connect`.
    #[arg(long, value_name = "MODE", value_parser = accounts, help_heading = headings::SHARING)]
    accounts: Option<Accounts>,
    /// Audience of the access tokens that the server accepts, such as https://notes.example.com. Troupe exchanges the
    /// access token of each caller for a token with this audience (RFC 8693). To send the new token to the server, use
    /// ${secret:mine/token} in a --header. '' turns the exchange off.
    #[arg(long, value_name = "AUDIENCE", help_heading = headings::SHARING)]
    token_audience: Option<String>,
    /// Start COMMAND once more for each set of client capabilities, such as forms and sampling. These processes share no
    /// state. --process-per-capabilities=false switches back to one process.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", help_heading = headings::SHARING)]
    process_per_capabilities: Option<bool>,
    /// Run COMMAND as it is for each person who has their own process by --sharing or --accounts: without what its recipe changes
    /// for further people, and in the node's home folder unless it has a sandbox. With --as-is=false, each person starts with their own,
    /// empty files.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", help_heading = headings::SHARING)]
    as_is: Option<bool>,
    /// Let the owners of a deployed server deploy it. Their code can read the server's secrets and data.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", help_heading = headings::SANDBOX)]
    owners_deploy: Option<bool>,
    /// Generation of MCP in which the server is called, if it has both: auto, legacy (up to 2025-11-25) or modern (2026-07-28). A change
    /// restarts the server.
    #[arg(long, value_name = "GENERATION", value_parser = super::generation, help_heading = headings::SHARING)]
    generation: Option<McpGeneration>,
    /// Maximum number of concurrent calls per connection; 0 selects upstream.calls_in_flight_max in cluster.toml.
    #[arg(long, value_name = "N", help_heading = headings::SHARING)]
    calls_max: Option<u32>,
    /// File with certificates in PEM format to trust for this server: that of its authority, or its own; '' removes
    /// the certificates.
    #[arg(long, value_name = "FILE", conflicts_with = "command", help_heading = headings::URL)]
    ca_file: Option<String>,
    /// Name of an HTTP header of clients to pass on to the server, such as X-Tenant; can be repeated. Credentials are
    /// never passed on. The given names replace the current ones; '' removes all.
    #[arg(long = "pass-header", value_name = "NAME", help_heading = headings::URL)]
    pass_headers: Vec<String>,
    /// Connect with server-sent events, the older HTTP transport of MCP. --sse=false switches back to streamable HTTP.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", help_heading = headings::URL)]
    sse: Option<bool>,
    /// File or URL of an OpenAPI document, which replaces the earlier document.
    #[arg(long, value_name = "FILE|URL", conflicts_with_all = ["command", "url"], help_heading = headings::OPENAPI)]
    openapi: Option<String>,
    /// Credential for the service that the OpenAPI document describes, such as api_key=abc123; can be repeated. SCHEME
    /// is the name of a security scheme in the document; VALUE is a key, a token or USER:PASSWORD. Troupe stores the
    /// value encrypted. To insert a secret, write ${secret:NAME}; see `troupe secret`.
    #[arg(long = "secret", value_name = "SCHEME=VALUE", value_parser = key_value, conflicts_with_all = ["command", "url"], help_heading = headings::OPENAPI)]
    secrets: Vec<(String, String)>,
    /// Remove the credential that was set with --secret SCHEME=VALUE; can be repeated.
    #[arg(long = "unset-secret", value_name = "SCHEME", conflicts_with_all = ["command", "url"], help_heading = headings::OPENAPI)]
    unset_secrets: Vec<String>,
    /// Base URL of the service that the OpenAPI document describes.
    #[arg(long, value_name = "URL", conflicts_with_all = ["command", "url"], help_heading = headings::OPENAPI)]
    base_url: Option<String>,
    /// Offer only the operations of the OpenAPI document with this tag, with this ID, or below this path, such as /users;
    /// can be repeated. Replaces the current choice; '' selects all operations.
    #[arg(long, value_name = "TAG|ID|PATH", conflicts_with_all = ["command", "url"], help_heading = headings::OPENAPI)]
    operations: Vec<String>,
    #[command(flatten)]
    grpc: GrpcArgs,
    #[command(flatten)]
    placement: PlacementArgs,
    /// Display name of the server.
    #[arg(long, help_heading = headings::DESCRIPTION)]
    title: Option<String>,
    /// Description of the server.
    #[arg(long, value_name = "TEXT", help_heading = headings::DESCRIPTION)]
    description: Option<String>,
    /// Label to group servers, for example by team; can be repeated. The given labels replace the server's current
    /// labels; '' removes all labels.
    #[arg(long = "label", value_name = "WORD", help_heading = headings::DESCRIPTION)]
    labels: Vec<String>,
    /// Person or team that is responsible for the server.
    #[arg(long, value_name = "NAME", help_heading = headings::DESCRIPTION)]
    owner: Option<String>,
    /// New command that starts the server (stdio), with all its arguments.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<String>,
}

impl SetArgs {
    fn into_patch(self, document: Option<OpenApiSource>) -> ServerPatch {
        let is_of_openapi = self.openapi.is_some()
            || self.base_url.is_some()
            || !self.operations.is_empty()
            || !(self.secrets.is_empty() && self.unset_secrets.is_empty());
        let openapi = is_of_openapi.then(|| OpenApiSource {
            base_url: self.base_url,
            operations: replaced(self.operations),
            security: changed(self.secrets, self.unset_secrets),
            ..document.unwrap_or_default()
        });
        let mut words = self.command.into_iter();
        let command = words.next();
        ServerPatch {
            title: self.title,
            description: self.description,
            url: self.url,
            transport: self.sse.map(|is_sse| {
                if is_sse {
                    TransportKind::Sse
                } else {
                    TransportKind::StreamableHttp
                }
            }),
            openapi,
            headers: changed(self.headers, self.unset_headers),
            pass_headers: replaced(self.pass_headers),
            args: command.is_some().then(|| words.collect()),
            command,
            cwd: self.cwd,
            env: changed(self.env, self.unset_env),
            labels: replaced(self.labels),
            owner: self.owner,
            call_timeout_ms: self.call_timeout_ms,
            start_timeout_ms: self.start_timeout_ms,
            tool_timeouts_ms: self.tool_timeouts_ms.into_iter().collect(),
            answer_within_ms: self.long_calls.of_server_ms(),
            tool_answer_within_ms: self.long_calls.of_tools_ms(),
            calls_max: self.calls_max,
            sharing: self.sharing,
            process_per_capabilities: self.process_per_capabilities,
            as_is: self.as_is,
            owners_deploy: self.owners_deploy,
            generation: self.generation,
            accounts: self.accounts,
            token_audience: self.token_audience,
            stateless: self.placement.is_stateless(),
            only_caches: self.placement.only_caches,
            on: self.placement.on,
            replicas: self.placement.replicas,
            memory_bytes_max: self.placement.memory,
            ..ServerPatch::default()
        }
    }
}

/// The list that replaces the current one, if the option is given; `''` gives an empty list.
fn replaced(values: Vec<String>) -> Option<Vec<String>> {
    (!values.is_empty()).then(|| values.into_iter().filter(|value| !value.is_empty()).collect())
}

/// Values to set, and `None` for those to remove.
fn changed(set: Vec<(String, String)>, unset: Vec<String>) -> BTreeMap<String, Option<ClearText>> {
    let set = set.into_iter().map(|(key, value)| (key, Some(value.into())));
    unset.into_iter().map(|key| (key, None)).chain(set).collect()
}

pub async fn run(
    client: &Client,
    readers: &dyn Readers,
    mut args: SetArgs,
    output: Output,
) -> Result<ExitCode, CliError> {
    let name = args.name.clone();
    let wait = args.wait;
    let change = args.change;
    let document = openapi_document::source(args.openapi.as_deref(), readers, output).await?;
    let grpc = args.grpc.source(readers)?;
    if args.cwd.is_none() && !args.command.is_empty() {
        // A new command keeps the folder that the server has.
        let detail = client.get(&["servers", &name], &[]).await?;
        args.cwd = detail["operation"]["transport"]["cwd"]
            .as_str()
            .filter(|cwd| cwd.starts_with(['/', '$']))
            .map(str::to_owned);
        if let Some(folder) = &args.cwd {
            output.note(&format!(
                "the server still runs in {folder}; --cwd sets another folder"
            ));
        }
    }
    local_files::resolve(client, &mut args.command, &mut args.env, &mut args.cwd, output);
    let sandbox = args.process.sandbox.change_without(client, &args.disallow);
    if sandbox
        .as_ref()
        .is_some_and(|change| change.enabled != Some(false))
        && args.cwd.is_none()
    {
        let operation = client.get(&["servers", &args.name], &[]).await?["operation"].take();
        if operation["sandbox"].is_null() && operation["transport"]["cwd"].is_null() {
            output.note("in the sandbox, the server runs in its private home folder; to keep using files with relative paths, set --cwd and allow that folder");
        }
    }
    let patch = ServerPatch {
        grpc,
        sandbox,
        idle_stop_ms: args.process.idle_stop,
        ca_certificate: local_files::certificates(args.ca_file.as_deref())?,
        ..args.into_patch(document)
    };
    if patch == ServerPatch::default() {
        let detail =
            format!("nothing to change in server {name}; `troupe server set --help` lists the options");
        return Err(CliError::Usage(detail));
    }
    let tools = patch.tool_timeouts_ms.keys();
    let tools = tools.chain(patch.tool_answer_within_ms.keys()).cloned().collect();
    unknown_names::warn_of_tools(client, &name, tools, output).await;
    super::placement::warn_of_left_files(client, &name, &patch, output).await?;
    let before = client.get(&["servers", &name], &[]).await?;
    let was_failing = read_report(&before["health"])?.has_failed();
    let path = ["servers", name.as_str()];
    if !client
        .change(Method::PATCH, &path)
        .previewed(change, output)
        .is_confirmed(&serde_json::json!(patch))
        .await?
    {
        return Ok(ExitCode::SUCCESS);
    }
    let detail = send_patch(
        client,
        &name,
        client.change(Method::PATCH, &path),
        &patch,
        wait,
        output,
    )
    .await?;
    if let Some(count) = detail["accounts_disconnected"].as_u64() {
        output.note(&format!(
            "disconnected personal accounts: {count}. They were given for the former address or program, and return if you change it back within seven days"
        ));
    }
    if let Some(on) = patch.on.as_deref().filter(|on| !on.is_empty()) {
        note_unmatched(client, on, output).await;
    }
    let mut ended = show_server(client, &name, "changed", detail, wait, output).await;
    if matches!(ended, Ok(code) if code != ExitCode::SUCCESS) {
        if was_failing && !patch.names_command_or_url() {
            // The change has not stopped it, and a repair can take several commands.
            ended = Ok(ExitCode::SUCCESS);
        } else {
            output.note(&format!("the change is saved, although {name} does not start; `troupe server revert {name}` goes back to what worked"));
        }
    }
    if patch.command.is_some() || patch.args.is_some() || !patch.env.is_empty() {
        note_changed_command(client, &name, &patch, output).await;
    }
    ended
}

/// A changed command may name a path, which binds the server.
async fn note_changed_command(client: &Client, name: &str, patch: &ServerPatch, output: Output) {
    let detail = client.get(&["servers", name], &[]).await.unwrap_or_default();
    for note in super::placement::note(&detail)
        .into_iter()
        .chain(super::installed::package_note(&detail))
    {
        output.note(&format!("{name}: {note}"));
    }
    let is_of_tool = |variable: &String| {
        ["NPM_", "UV_"]
            .iter()
            .any(|start| variable.to_uppercase().starts_with(start))
    };
    if !detail["package"].is_null() && patch.env.keys().any(is_of_tool) {
        output.note(&format!(
                "the installed versions stay; to resolve them with the new variables, run `troupe catalog upgrade {name} --libraries`"
            ));
    }
}

/// The node checks a new command or URL, because only the node can bring back the secrets of the former one.
pub(super) async fn send_patch(
    client: &Client,
    name: &str,
    change: Change<'_>,
    patch: &ServerPatch,
    wait: WaitArgs,
    output: Output,
) -> Result<Value, CliError> {
    let (Some(timeout), true) = (wait.timeout(), patch.names_command_or_url()) else {
        return Ok(change.send(patch).await?.unwrap_or_default());
    };
    // An installation, a start, and the start of the former command.
    let change = change.within(
        vec![("wait_ms", timeout.as_millis().to_string())],
        3 * START_TIME_MAX,
    );
    let request = async { Ok(change.send(patch).await?.unwrap_or_default()) };
    print_progress_during(client, name, request, output).await
}

/// Warns of a name or label that no node has.
async fn note_unmatched(client: &Client, on: &str, output: Output) {
    let Ok(status) = client.get(&["cluster"], &[]).await else {
        return;
    };
    for member in status["members"].as_array().into_iter().flatten() {
        let mut labels = member["labels"].as_array().into_iter().flatten();
        if member["name"] == on || labels.any(|label| label == on) {
            return;
        }
    }
    output.note(&format!(
        "warning: no node has the name or label {on}; see `troupe node list`"
    ));
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use clap::Parser;
    use serde_json::json;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: SetArgs,
    }

    fn patch(line: &[&str]) -> serde_json::Value {
        let line = ["set", "shop"].iter().chain(line);
        let args = Line::try_parse_from(line).unwrap().args;
        serde_json::to_value(args.into_patch(None)).unwrap()
    }

    #[test]
    fn only_what_is_given_changes() {
        assert_eq!(patch(&[]), json!({}));
        assert_eq!(patch(&["--pass-header", ""]), json!({ "pass_headers": [] }));
        assert_eq!(
            patch(&["--on", "", "--no-stateless", "--replicas", "1"]),
            json!({ "on": "", "stateless": false, "replicas": 1 })
        );
        assert_eq!(
            patch(&[
                "--env",
                "A=1",
                "--unset-env",
                "B",
                "--label",
                "",
                "--",
                "uvx",
                "shop"
            ]),
            json!({ "env": { "A": "1", "B": null }, "labels": [], "command": "uvx", "args": ["shop"] })
        );
        assert_eq!(
            patch(&[
                "--sse=false",
                "--header",
                "Authorization: Bearer a=b",
                "--tool-timeout-ms",
                "dig=5"
            ]),
            json!({
                "transport": "streamable-http",
                "headers": { "Authorization": "Bearer a=b" },
                "tool_timeouts_ms": { "dig": 5 },
            })
        );
        assert_eq!(
            patch(&["--unset-secret", "key", "--base-url", "https://shop.example.com"]),
            json!({ "openapi": { "base_url": "https://shop.example.com", "security": { "key": null } } })
        );
    }
}
