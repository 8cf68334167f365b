//! `troupe access …`; in the modules, the commands for users, keys, approvals, guards, limits and the audit log.

use std::process::ExitCode;

use clap::{Args, Subcommand, ValueEnum};
use http::Method;
use serde_json::Value;
use troupe_protocol::{
    access::{
        AccessChange, AccessQuestion, AccessRule, NewAccessDefault, NewAccessRule, RuleApprover, RuleEffect,
        ToolAnnotation,
    },
    api::{PAGE_ITEMS_MAX, Page},
    error::{Code, Problem},
    time::Timestamp,
};

use super::{
    client::Client,
    error::CliError,
    output::Output,
    tool_details, tool_name,
    unknown_names::{self, ReferencedNames},
};
use crate::change::{ChangeArgs, note_missing_names, note_replaced};
use crate::duration;

pub mod approval;
pub mod audit;
mod callers;
pub mod group;
pub mod guard;
mod impact;
pub mod key;
pub mod limit;
mod matrix;
mod personal_data;
mod rule_texts;
mod server_callers;
mod share;
pub mod user;
mod user_show;

use crate::Readers;
use callers::CallerList;
use impact::ChangePreview;
use rule_texts::{describe, describe_default, explained};
pub use share::ShareArgs;
pub use troupe_protocol::access::listed;

#[derive(Debug, Subcommand)]
pub enum AccessCommand {
    /// Leave a user or group only these servers. Other callers are not affected.
    ///
    /// This adds one deny rule for all other servers, also later ones, and replaces the list that the same callers have. Newly
    /// listed servers that are closed to the user or group get an allow rule. The built-in server `troupe` stays open, with the
    /// documents and chats. To lift the list, remove its rule with `troupe access remove`.
    Only {
        /// A user or group, as NAME, user:NAME or group:NAME.
        callers: CallerList,
        /// Servers or virtual servers, separated by spaces or commas.
        #[arg(required = true, num_args = 1.., value_delimiter = ',')]
        servers: Vec<String>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Show who may use a server, and why: people, programs, keys and connected clients.
    Who {
        /// Name of a server or virtual server.
        server: String,
    },
    /// Add a rule that allows calls.
    ///
    /// A new server serves only administrators and the clients that they connect; an allow rule adds others. The first
    /// allow rule of an open server closes it to all other calls. A deny rule overrides every allow rule.
    Allow(RuleArgs),
    /// Add a rule that denies calls. A deny rule overrides every allow rule.
    Deny(RuleArgs),
    /// Add a rule that requires approval: a person must approve each call before Troupe makes it.
    ///
    /// Approvers decide with `troupe approval` or in the web UI.
    ///
    /// An ask rule does not allow calls: the caller needs access to the server, too. A call needs
    /// one approver of each ask rule that covers it; a person who is an approver of several rules approves for all of them.
    ///
    /// A call waits for 30 seconds, or in the chat for three quarters of `conversation.turn_timeout_ms`. After a later
    /// approval, the caller repeats the call; in the chat, press "Regenerate answer". Arguments above 32 KiB cannot be
    /// approved.
    Ask {
        #[command(flatten)]
        rule: RuleArgs,
        /// Approver of the calls: user:NAME, group:NAME, key:NAME, role:ROLE, or caller (callers approve their own
        /// calls); can be repeated [default: administrators and the owners of the servers].
        ///
        /// Only `caller` lets users approve their own calls; if no other approver is named, administrators and owners can
        /// approve too. They also decide if the named approvers match no active user or valid key other than the caller.
        /// Keys that are restricted to some servers or tools cannot approve.
        #[arg(long = "approver", value_name = "APPROVER", help_heading = "Approval")]
        approvers: Vec<RuleApprover>,
        /// Require a person: only the form of the MCP client and the web UI can approve, not API keys, webhooks or a
        /// "yes" in a chat. Recommended with `--approver caller`.
        ///
        /// The web UI counts after a sign-in at the identity provider or an invitation. After a sign-in with a key or a
        /// login link, it counts only if the key is not of the caller's user and the caller is not an administrator. Users
        /// that are programs never count. A key can still reject a call.
        #[arg(long, help_heading = "Approval")]
        in_person: bool,
    },
    /// Show which group may use which server, or all rights of one user or key.
    ///
    /// A group stands for a user who is in this group only, and `everyone` for a user without groups.
    Matrix {
        /// Name of a user or key [default: all groups].
        name: Option<String>,
    },
    /// List the access rules.
    #[command(alias = "ls")]
    List,
    /// Remove an access rule.
    ///
    /// A server stays closed to users when its last allow rule is removed.
    Remove {
        /// Name or ID of the rule; see `troupe access list`.
        id: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Show or set whom new servers serve without an allow rule.
    ///
    /// The setting applies to all nodes. `open` also opens the servers that have no allow rule; the other values leave open
    /// servers open. A server that is removed and added again is new.
    Default {
        /// Access to new servers [default: show the setting].
        access: Option<DefaultAccess>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Show whether a user or key may call a tool, and which rule decides.
    Explain {
        /// Name of the user or key. If a user and a key have the same name, use user:NAME or key:NAME.
        name: String,
        /// Tool as SERVER__TOOL, such as crm__delete_order. To check access to resources and prompts, enter only the
        /// name of the server. SERVER can be a virtual server.
        tool: String,
        /// Arguments of the call as a JSON object, such as '{"amount": 50}'. Needed if a rule has a condition (--if).
        #[arg(long, value_name = "JSON")]
        arguments: Option<String>,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum DefaultAccess {
    /// Administrators and the clients that they connect. A new cluster has this value.
    Admins,
    /// Every user, until the server's first allow rule.
    Open,
    /// No user, not even an administrator.
    Closed,
}

#[derive(Debug, Args)]
pub struct RuleArgs {
    /// Callers to which the rule applies: everyone, user:NAME, group:NAME, key:NAME, client:SITE, or role:ROLE (user, operator or
    /// admin); comma-separated.
    ///
    /// Users, groups and keys must exist, and a name that fits only one of them needs no prefix. `role:ROLE` means exactly this role, not the roles that include it.
    /// Rules that deny or ask also apply to all keys and clients of a user with that role. `client:SITE` means the connected
    /// clients of a site, such as chatgpt.com; an allow rule applies only to those that have signed with a key of that site.
    callers: CallerList,
    /// Servers or virtual servers to which the rule applies, separated by spaces or commas; * stands for any characters.
    #[arg(required = true, num_args = 1.., value_delimiter = ',')]
    servers: Vec<String>,
    /// Apply the rule only to this tool, as TOOL or SERVER__TOOL; * stands for any characters; can be repeated.
    #[arg(long = "tool", value_name = "TOOL", help_heading = "Calls to cover")]
    tools: Vec<String>,
    /// Apply the rule only to tools with this annotation: read_only, not_read_only, destructive, idempotent or open_world; can be
    /// repeated. A tool without annotations counts as destructive and open_world.
    #[arg(long = "annotation", value_name = "ANNOTATION", value_parser = annotation, help_heading = "Calls to cover")]
    annotations: Vec<ToolAnnotation>,
    /// Apply the rule only if this CEL expression (https://cel.dev) is true, such as 'arguments.amount <= 100'.
    ///
    /// Variables: `arguments` (of the call, at most 64 KiB), `server`, `tool`, `caller.name`, `caller.role`, `caller.user`,
    /// `caller.key`, `caller.groups` (a list), and `caller.claims.NAME` (the claims in `oauth.rule_claims`).
    ///
    /// Operators: `== != < <= > >= && || ! + - * / % in ?:`. Functions: `has(arguments.NAME)`, `size`, `contains`,
    /// `startsWith`, `endsWith`, `matches` (a regular expression), `isWithin`, `type`, and the conversions `int`, `uint`,
    /// `double`, `string`, `bytes`, `bool` and `dyn`. Loops, which must not be nested: `all`, `exists`, `exists_one`, `map`
    /// and `filter`, as in `arguments.ids.all(id, id < 100)`. There are no functions for times.
    ///
    /// `PATH.isWithin(FOLDER)` resolves `.`, `..` and doubled slashes, and compares whole names. It does not follow links.
    /// Both sides can be lists: the result is true if every path is in one of the folders, and false if no path is. A
    /// relative folder is compared with relative paths, and a folder such as `C:/Shared` by the rules of Windows.
    ///
    /// If a condition cannot be checked, the call is denied under every kind of rule. This applies to a missing argument,
    /// and for `isWithin` to an empty or mixed list and to paths that servers read differently: `a.txt`, `~/a.txt` or a URL
    /// against an absolute folder, and paths whose result depends on backslashes, percent-encoding or case.
    #[arg(long = "if", value_name = "EXPRESSION", help_heading = "Calls to cover")]
    condition: Option<String>,
    /// Ask or deny only after the caller has received a result of one of these servers; comma-separated.
    ///
    /// `troupe` stands for documents, screens and stored results. A result counts for its user, or a key without one, during
    /// `mcp.read_mark_ms`, and in the chat for the rest of its conversation. Name servers, not virtual servers.
    #[arg(
        long,
        value_name = "SERVERS",
        value_delimiter = ',',
        help_heading = "Calls to cover"
    )]
    after: Vec<String>,
    /// Name of the rule. To edit a rule, add it again with its name, or with its ID as the name.
    #[arg(long)]
    name: Option<String>,
    /// End of the rule: a duration such as 2h, a date such as 2030-01-31, which begins at midnight UTC, or a time such as 2030-01-31T18:00:00+01:00.
    ///
    /// An allow rule that has ended allows nothing, and still closes its servers.
    #[arg(long, value_name = "DATE", value_parser = end)]
    until: Option<Timestamp>,
    /// Note on the rule. If a deny rule refuses a call, the caller sees the note.
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    note: String,
    #[command(flatten)]
    change: ChangeArgs,
}

fn end(text: &str) -> Result<Timestamp, String> {
    if let Some(end) = duration::from_now(text).filter(|end| *end > crate::system::now()) {
        return Ok(end.into());
    }
    let at = text
        .parse::<jiff::Timestamp>()
        .or_else(|_| format!("{text}T00:00:00Z").parse());
    match at.map_err(|_| "expected a date such as 2030-01-31, a time such as 2030-01-31T18:00:00+01:00, or a duration such as 2h")? {
        at if at <= crate::system::now() => Err("the time has passed".to_owned()),
        at => Ok(at.into()),
    }
}

fn annotation(text: &str) -> Result<ToolAnnotation, String> {
    text.parse()
        .map_err(|_| "expected read_only, not_read_only, destructive, idempotent or open_world".to_owned())
}

pub async fn run(
    client: &Client,
    readers: &dyn Readers,
    command: AccessCommand,
    output: Output,
) -> Result<ExitCode, CliError> {
    let add_rule =
        |effect, args, approvers, in_person| add(client, readers, effect, args, approvers, in_person, output);
    match command {
        AccessCommand::Only {
            callers,
            servers,
            change,
        } => {
            let rule = NewAccessRule::only(callers.resolve(client).await?, servers);
            store(client, &rule, change, output).await?;
        }
        AccessCommand::Who { server } => {
            let callers = client.get(&["access", "callers"], &[("server", server)]).await?;
            output.show(callers, server_callers::describe)?;
        }
        AccessCommand::Allow(args) => add_rule(RuleEffect::Allow, args, Vec::new(), false).await?,
        AccessCommand::Deny(args) => add_rule(RuleEffect::Deny, args, Vec::new(), false).await?,
        AccessCommand::Ask {
            rule,
            approvers,
            in_person,
        } => add_rule(RuleEffect::Ask, rule, approvers, in_person).await?,
        AccessCommand::Matrix { name } => {
            let query = Vec::from_iter(name.map(|name| ("caller", name)));
            output.show(client.get(&["access", "matrix"], &query).await?, matrix::describe)?;
        }
        AccessCommand::List => {
            let limit = ("limit", PAGE_ITEMS_MAX.to_string());
            let rules = client.get(&["access", "rules"], &[limit]).await?;
            let default = impact::read_default(client).await;
            output.show(rules, |page: Page<AccessRule>| describe(page.items))?;
            note_missing_names(client, "rules", output).await;
            output.note(&describe_default(default));
        }
        AccessCommand::Remove { id, change } => remove(client, id, change, output).await?,
        AccessCommand::Default { access: None, .. } => {
            output.show(client.get(&["access", "default"], &[]).await?, describe_default)?;
        }
        AccessCommand::Default {
            access: Some(access),
            change,
        } => {
            let new = NewAccessDefault {
                closed: access != DefaultAccess::Open,
                admins: access == DefaultAccess::Admins,
            };
            if ChangePreview::of(client, &AccessChange::Default(new), change, output)
                .await?
                .is_confirmed()?
            {
                output.show(client.put(&["access", "default"], &new).await?, describe_default)?;
            }
        }
        AccessCommand::Explain {
            name,
            tool,
            arguments,
        } => {
            let arguments = arguments.map(|text| serde_json::from_str(&text)).transpose();
            let arguments = arguments
                .map_err(|error| CliError::Usage(format!("--arguments must be a JSON object ({error})")))?;
            let (server, tool) = explained_tool(client, &tool).await?;
            let question = AccessQuestion {
                caller: name,
                server,
                tool,
                arguments,
            };
            let answer = client.post(&["access", "explain"], &question).await?;
            output.show(answer, explained)?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn remove(client: &Client, id: String, change: ChangeArgs, output: Output) -> Result<(), CliError> {
    let query = [("search", format!("\"name\":{}", Value::from(id.as_str())))];
    let named = client.get(&["access", "rules"], &query).await?;
    let id = named["items"][0]["id"].as_str().map_or(id, str::to_owned);
    let Ok(rule) = id.parse() else {
        let detail = format!("access rule {id:?} does not exist; see `troupe access list`");
        return Err(CliError::Problem(Box::new(Problem::new(
            Code::AccessRuleNotFound,
            detail,
        ))));
    };
    if ChangePreview::of(client, &AccessChange::Remove(rule), change, output)
        .await?
        .is_confirmed()?
    {
        let answer = client.delete(&["access", "rules", &id]).await?;
        output.show(answer, |_: Value| format!("removed access rule {id}"))?;
    }
    Ok(())
}

/// The server and the tool of `explain`, where `virtual/NAME` is one server.
async fn explained_tool(client: &Client, text: &str) -> Result<(String, Option<String>), CliError> {
    let Some(rest) = text.strip_prefix("virtual/") else {
        return tool_name::server_or_one(client, text).await;
    };
    Ok(match tool_name::split(rest) {
        Some((server, tool)) => (format!("virtual/{server}"), Some(tool.to_owned())),
        None => (text.to_owned(), None),
    })
}

async fn add(
    client: &Client,
    readers: &dyn Readers,
    effect: RuleEffect,
    args: RuleArgs,
    approvers: Vec<RuleApprover>,
    in_person: bool,
    output: Output,
) -> Result<(), CliError> {
    let tools = tool_name::patterns(client, &args.tools, &args.servers).await?;
    let rule = NewAccessRule {
        name: args.name,
        expires_at: args.until,
        effect,
        callers: args.callers.resolve(client).await?,
        servers: args.servers,
        except_servers: None,
        tools,
        annotations: args.annotations,
        condition: args.condition,
        after: args.after,
        note: args.note,
        approvers,
        in_person,
    };
    let names = ReferencedNames {
        servers: rule.servers.clone(),
        tools: rule.tools.clone(),
    };
    unknown_names::warn_of_access(client, names, output).await;
    // The node itself warns of them once the rule is stored.
    if args.change.dry_run && !rule.after.is_empty() {
        let names = ReferencedNames {
            servers: rule.after.clone(),
            tools: Vec::new(),
        };
        unknown_names::warn_of_access(client, names, output).await;
    }
    tool_details::warn_of_condition(client, readers, &rule, output).await;
    store(client, &rule, args.change, output).await
}

/// Adds a rule, and prints what that does.
async fn store(
    client: &Client,
    rule: &NewAccessRule,
    change: ChangeArgs,
    output: Output,
) -> Result<(), CliError> {
    let preview = ChangePreview::of(client, &AccessChange::Add(rule.clone()), change, output).await?;
    if preview.is_confirmed()? {
        let mut before: Option<AccessRule> = None;
        if let Some(id) = preview.existing_rule() {
            before = Some(user::read(
                client.get(&["access", "rules", &id.to_string()], &[]).await?,
            )?);
        }
        let after = client
            .change(Method::POST, &["access", "rules"])
            .send(rule)
            .await?
            .unwrap_or_default();
        output.show(after, |after: AccessRule| {
            let done = match before {
                None => "added",
                Some(before) if rule.name.is_some() || rule.except_servers.is_some() => {
                    note_replaced("the rule", &before.definition, &after.definition, output);
                    "replaced"
                }
                Some(_) => "kept the existing",
            };
            format!("{done} access rule {}", after.id)
        })?;
    }
    if let Some(advice) = preview.advice_on(rule) {
        output.note(&advice);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        rule: RuleArgs,
    }

    #[test]
    fn commas_separate_callers_and_servers() {
        let line = [
            "access",
            "group:sales,user:ada",
            "crm,shop",
            "files",
            "--tool",
            "delete_*",
        ];
        let RuleArgs { callers, servers, .. } = Line::parse_from(line).rule;
        assert_eq!(callers.0, ["group:sales", "user:ada"]);
        assert_eq!(servers, ["crm", "shop", "files"]);
        assert!(Line::try_parse_from(["access", "group:sales,team:ada", "crm"]).is_err());
    }
}
