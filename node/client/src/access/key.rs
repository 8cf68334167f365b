//! `troupe key …`; `revoke` and `rotate` have files of their own.

mod revoke;
mod rotate;

use std::{fmt::Write as _, process::ExitCode};

use clap::Subcommand;
use serde_json::json;
use troupe_machine::is_container;
use troupe_protocol::{
    access::{ClientFit, DeployScope, KeyInfo, KeyScope, NewKey, Role, ToolsShown},
    api::{CreatedKey, LoginLink, PAGE_ITEMS_MAX, Page},
    time::Timestamp,
};
use url::{Host, Url};

use crate::client::Client;
use crate::duration;
use crate::error::CliError;
use crate::output::{Output, Table, ago, duration, or_dash};
use crate::unknown_names::{self, ReferencedNames};
use crate::{Target, tool_details, tool_name};

/// Maximum lifetime of a key with an expiry, in hours: a century.
const HOURS_MAX: u64 = 100 * 366 * 24;

#[derive(Debug, Subcommand)]
pub enum KeyCommand {
    /// Create an API key. Troupe shows the key only once.
    ///
    /// Users can create keys for themselves, with no higher role and no later expiry than the key that they use. A key that
    /// is restricted by an option, an access rule or a limit cannot create keys. A key without a user has its own
    /// conversations and documents.
    Add {
        /// Name of the key, such as "ada's laptop".
        name: String,
        /// Owner of the key; see `troupe user list` [default: you, or no owner if you are an administrator].
        #[arg(long, value_name = "USER")]
        user: Option<String>,
        /// Create the key for a client of your own, as `troupe client add` does. It shares your conversations and documents, and
        /// reaches the servers that serve you as an administrator.
        #[arg(long, conflicts_with_all = ["user", "scim"])]
        mine: bool,
        /// Expiry of the key: a period such as 12h or 90d, or a time such as 2027-01-31T00:00:00Z [default: never].
        #[arg(long, value_name = "TIME", value_parser = end)]
        expires: Option<Timestamp>,
        /// Role of the key: user, operator or admin. Keys with restrictions, such as --server or --read-only, cannot
        /// have the role admin.
        #[arg(long, default_value_t = Role::User, value_parser = role)]
        role: Role,
        /// Restrict the key to this server; * stands for any characters; can be repeated.
        ///
        /// With the name of a virtual server, without *, the key reaches its tools, but not the servers behind it.
        #[arg(long = "server", value_name = "SERVER", help_heading = "Restrictions")]
        servers: Vec<String>,
        /// Restrict the key to this tool; * stands for any characters; can be repeated.
        #[arg(long = "tool", value_name = "TOOL", help_heading = "Restrictions")]
        only_tools: Vec<String>,
        /// Restrict the key to tools that their server marks as read-only.
        #[arg(long, help_heading = "Restrictions")]
        read_only: bool,
        /// Restrict the key to the address of this virtual server (/mcp/virtual/NAME); * stands for any characters; can
        /// be repeated.
        #[arg(long = "virtual-server", value_name = "NAME", help_heading = "Restrictions")]
        virtual_servers: Vec<String>,
        /// Restrict the key to /scim/v2, where an identity provider creates and deactivates users and groups.
        #[arg(
            long,
            conflicts_with_all = ["user", "servers", "only_tools", "read_only", "virtual_servers"],
            help_heading = "Restrictions"
        )]
        scim: bool,
        /// Restrict the key to `troupe server deploy` of this server, for a CI. The code that it deploys can read the server's
        /// secrets and data.
        #[arg(
            long,
            value_name = "SERVER",
            conflicts_with_all = ["user", "mine", "servers", "only_tools", "read_only", "virtual_servers", "scim"],
            help_heading = "Restrictions"
        )]
        deploy: Option<String>,
        /// Tools that MCP clients see at /mcp. full: all tools; search: only find_tools and call_tool, with which the
        /// client finds and calls all other tools.
        #[arg(
            long,
            value_name = "full|search",
            default_value_t = ToolsShown::Full,
            value_parser = tools_shown,
            help_heading = "MCP clients"
        )]
        tools_shown: ToolsShown,
        /// Length of the longest tool name at /mcp, from 32 to 128 characters. Longer names are shortened [default: 64].
        #[arg(long, value_name = "N", help_heading = "MCP clients")]
        name_length_max: Option<u32>,
        /// List only the built-in tools that can work on the node.
        #[arg(long, help_heading = "MCP clients")]
        usable_tools_only: bool,
        /// Remove this argument, which the client adds, from tool calls; can be repeated.
        #[arg(long = "drop-argument", value_name = "NAME", help_heading = "MCP clients")]
        dropped_arguments: Vec<String>,
    },
    /// List the names, roles and last use of keys and connected clients, but not the keys themselves.
    #[command(alias = "ls")]
    List,
    /// Replace the secret of a key. Name, rights, access rules and limits stay. Troupe shows the new key only once.
    ///
    /// Open connections stay open, so revoke a key that has leaked. On a node's machine, rotating the node's administrator
    /// key also updates `admin.key` in the data folder.
    Rotate(rotate::RotateArgs),
    /// Revoke a key, or end a connected client. The key stops working, and its sessions end.
    ///
    /// The keys and clients that were created with the key for the same user end too; a terminal lists them and asks first. The
    /// key that runs the command stays, with what it has created. Keys for other users and programs stay, and the command names
    /// them; after the theft of an administrator's key, add --descendants.
    Revoke(revoke::RevokeArgs),
    /// Take over a program's key from the person who made it.
    ///
    /// An operator or administrator key without a user stops when its creator leaves the identity provider. After this
    /// command, the key works as if you had made it. Its secret stays the same, so rotate it too.
    TakeOver {
        /// Name or ID of the key; see `troupe status`.
        #[arg(id = "which", value_name = "KEY")]
        key: String,
    },
    /// Replace a lost `admin.key` in the data folder of a stopped node.
    ///
    /// The node creates a new administrator key at its next start. The lost key stays valid until you revoke it.
    Recover,
    /// Create a one-time link that signs you in to the web UI as administrator.
    LoginLink,
}

pub fn role(text: &str) -> Result<Role, String> {
    text.parse()
        .map_err(|_| "expected user, operator or admin".to_owned())
}

/// A time from now, or a moment.
fn end(text: &str) -> Result<Timestamp, String> {
    let invalid =
        || "expected a period such as 12h or 90d, or a time such as 2027-01-31T00:00:00Z".to_owned();
    let Some(period) = duration::with_unit(text) else {
        return text.parse().map_err(|_| invalid());
    };
    if period.is_zero() || period.as_secs() / 3_600 > HOURS_MAX {
        return Err(invalid());
    }
    Ok((crate::system::now() + period).into())
}

fn tools_shown(text: &str) -> Result<ToolsShown, String> {
    text.parse().map_err(|_| "expected full or search".to_owned())
}

pub async fn run(
    client: &Client,
    target: &Target,
    command: KeyCommand,
    output: Output,
) -> Result<ExitCode, CliError> {
    match command {
        KeyCommand::Add {
            name,
            role,
            tools_shown,
            name_length_max,
            usable_tools_only,
            dropped_arguments,
            user,
            mine,
            servers,
            only_tools,
            read_only,
            virtual_servers,
            scim,
            deploy,
            expires,
        } => {
            let only_tools = tool_name::patterns(client, &only_tools, &servers).await?;
            let new = NewKey {
                tools: tools_shown,
                client: ClientFit {
                    name_length_max,
                    usable_tools_only,
                    dropped_arguments,
                    hides_unused_document_tools: false,
                },
                user,
                for_caller: mine,
                scope: KeyScope {
                    servers,
                    tools: only_tools,
                    read_only,
                    virtual_servers,
                    scim,
                    deploy: deploy.map(|server| DeployScope {
                        server,
                        registered_at: None,
                    }),
                },
                expires_at: expires,
                ..NewKey::new(name.clone(), role)
            };
            let names = ReferencedNames {
                servers: new.scope.servers.clone(),
                tools: new.scope.tools.clone(),
            };
            let virtual_servers = &new.scope.virtual_servers;
            unknown_names::warn_of_access(client, names, output).await;
            unknown_names::warn_of_virtual_servers(client, virtual_servers, output).await;
            tool_details::warn_of_read_only(client, &new.scope, output).await;
            let made = client.post(&["keys"], &new).await?;
            output.note(&format!("key for {name} (role: {role}), shown only once:"));
            let url = made["url"].as_str().map(str::to_owned);
            let is_for_program =
                made["user"].is_null() && role == Role::User && !mine && !new.scope.has_one_purpose();
            output.show(made, |made: CreatedKey| made.key)?;
            if let Some(url) = url {
                let scope = if is_of_container_host(client, &url) {
                    " (for other machines, set edge.public_url)"
                } else {
                    ""
                };
                let addresses = if scim {
                    format!("enter this key at your identity provider, with the SCIM address {url}/scim/v2")
                } else if new.scope.deploy.is_some() {
                    format!("in the CI, set TROUPE_KEY to this key, and TROUPE_NODE to {url}")
                } else {
                    describe_addresses(&url, virtual_servers)
                };
                output.note(&format!("\n{addresses}{scope}"));
            }
            if is_for_program {
                super::share::note_key(client, &name, output).await;
            }
        }
        KeyCommand::List => {
            let keys = client.get(&["keys"], &[]).await?;
            output.show(keys, |page: Page<KeyInfo>| describe_list(page.items))?;
            crate::change::note_missing_names(client, "keys", output).await;
        }
        KeyCommand::Rotate(args) => return rotate::run(client, target, args, output).await,
        KeyCommand::Revoke(args) => revoke::run(client, args, output).await?,
        KeyCommand::TakeOver { key } => {
            let id = find(&all_keys(client).await?, &key)?;
            let taken = client.post(&["keys", &id, "take-over"], &json!({})).await?;
            output.show(taken, |taken: KeyInfo| {
                format!(
                    "took over {}. Its creator may know its secret, so run `troupe key rotate {id}`",
                    taken.name
                )
            })?;
        }
        KeyCommand::Recover => {} // needs no running node; handled by the caller
        KeyCommand::LoginLink => login_link(client, output).await?,
    }
    Ok(ExitCode::SUCCESS)
}

async fn login_link(client: &Client, output: Output) -> Result<(), CliError> {
    let link = client.post(&["login-link"], &json!({})).await?;
    let url = link["url"].as_str().unwrap_or_default().to_owned();
    output.show(link, |link: LoginLink| {
        format!(
            "{}\nThe link works once, within {}.",
            link.url,
            duration(link.expires_in_ms)
        )
    })?;
    note_container(client, &url, output);
    Ok(())
}

/// Explains a link to a node in a container.
pub fn note_container(client: &Client, url: &str, output: Output) {
    if is_of_container_host(client, url) {
        output.note(
            "Open the link on the machine that runs the container. For links that work on other machines, set \
             edge.public_url (TROUPE_EDGE_PUBLIC_URL) to the address of that machine.",
        );
    }
}

/// Whether an address of a node in a container works only on the machine that runs the container. A node that listens on
/// loopback is used from inside, as in a development container.
fn is_of_container_host(client: &Client, url: &str) -> bool {
    is_container() && is_loopback(url) && !client.listens_on_loopback
}

fn is_loopback(url: &str) -> bool {
    let url = Url::parse(url).ok();
    match url.as_ref().and_then(Url::host) {
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        Some(Host::Domain(name)) => name == "localhost",
        None => false,
    }
}

/// Where a new key can be used.
fn describe_addresses(url: &str, virtual_servers: &[String]) -> String {
    if virtual_servers.is_empty() {
        return format!("sign in with this key at {url}/, or connect MCP clients to {url}/mcp");
    }
    let addresses = virtual_servers.iter();
    let addresses: Vec<String> = addresses
        .map(|name| format!("{url}/mcp/virtual/{name}"))
        .collect();
    format!("connect MCP clients to {}", addresses.join(" or "))
}

pub(super) fn describe_list(keys: Vec<KeyInfo>) -> String {
    let headings = [
        "id",
        "name",
        "role",
        "user",
        "scope",
        "tools shown",
        "key",
        "created",
        "created by",
        "last used",
        "expires",
    ];
    let mut table = Table::new(&headings);
    let mut rotated = String::new();
    let mut clients = Table::new(&["key", "connected client", "site", "address"]);
    let now = Timestamp::from(crate::system::now());
    for key in keys {
        if let Some(grant) = key.grant {
            clients.row([key.name.clone(), grant.client_name, grant.site, grant.address]);
        }
        if let Some(end) = key.old_secret_expires_at.filter(|end| *end > now) {
            let _ = writeln!(rotated, "the old secret of {} stays valid until {end}", key.name);
        }
        let used = or_dash(key.last_used_at.map(ago));
        let mut user = or_dash(key.user);
        if key.is_user_deactivated {
            user.push_str(" (deactivated)");
        } else if key.is_suspended {
            user.push_str(" (own keys are suspended)");
        }
        let mut expires = or_dash(key.expires_at);
        if key.expires_at.is_some_and(|end| end <= now) {
            expires.push_str(" (expired)");
        }
        table.row([
            key.id.to_string(),
            key.name,
            key.role.to_string(),
            user,
            describe_scope(&key.scope),
            describe_tools(key.tools, &key.client),
            key.hint,
            ago(key.created_at),
            key.created_by,
            used,
            expires,
        ]);
    }
    let mut text = format!("{}{rotated}", table.or("no keys"));
    let clients = clients.or("");
    if !clients.is_empty() {
        let _ = write!(text, "\n{clients}");
    }
    text
}

fn describe_tools(tools: ToolsShown, fit: &ClientFit) -> String {
    let mut parts = vec![tools.to_string()];
    parts.extend(
        fit.usable_tools_only
            .then(|| "hides unusable built-in tools".to_owned()),
    );
    parts.extend(fit.name_length_max.map(|max| format!("tool names up to {max}")));
    parts.extend(fit.dropped_arguments.iter().map(|name| format!("drops {name}")));
    parts.join(", ")
}

fn describe_scope(scope: &KeyScope) -> String {
    let read_only = scope.read_only.then(|| "read-only".to_owned());
    let virtual_servers = scope.virtual_servers.iter();
    let addresses = virtual_servers.map(|name| format!("/mcp/virtual/{name}"));
    let parts: Vec<String> = scope
        .servers
        .iter()
        .chain(&scope.tools)
        .cloned()
        .chain(read_only)
        .chain(addresses)
        .chain(scope.scim.then(|| "/scim/v2".to_owned()))
        .chain(
            scope
                .deploy
                .iter()
                .map(|deploy| format!("deploys {}", deploy.server)),
        )
        .collect();
    or_dash((!parts.is_empty()).then(|| parts.join(", ")))
}

pub(super) async fn all_keys(client: &Client) -> Result<Vec<KeyInfo>, CliError> {
    let limit = || ("limit", PAGE_ITEMS_MAX.to_string());
    let mut keys = Vec::new();
    let mut query = vec![limit()];
    loop {
        let page = client.get(&["keys"], &query).await?;
        let page: Page<KeyInfo> =
            serde_json::from_value(page).map_err(|error| CliError::unknown_format(&error))?;
        let is_empty = page.items.is_empty();
        keys.extend(page.items);
        match page.next_cursor {
            Some(cursor) if !is_empty => query = vec![limit(), ("cursor", cursor)],
            _ => return Ok(keys),
        }
    }
}

/// Resolves a key's name or ID to its ID. An ID takes precedence over a name. The node refuses text that matches neither.
fn find(keys: &[KeyInfo], key: &str) -> Result<String, CliError> {
    if keys.iter().any(|known| known.id.to_string() == key) {
        return Ok(key.to_owned());
    }
    let ids: Vec<String> = keys
        .iter()
        .filter(|known| known.name == key)
        .map(|known| known.id.to_string())
        .collect();
    match ids.as_slice() {
        [] => Ok(key.to_owned()),
        [id] => Ok(id.clone()),
        _ => Err(CliError::Failed(format!(
            "{} keys are named {key}; use one of these IDs: {}",
            ids.len(),
            ids.join(", ")
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_addresses_need_an_explanation_in_a_container() {
        for url in [
            "http://127.0.0.1:7500/#/login?code=a",
            "http://[::1]:7500",
            "http://localhost:7500",
        ] {
            assert!(is_loopback(url), "{url}");
        }
        for url in [
            "https://troupe.example.org/#/login?code=127.0.0.1",
            "http://192.0.2.7:7500",
            "",
        ] {
            assert!(!is_loopback(url), "{url}");
        }
    }

    #[test]
    fn a_key_for_virtual_servers_comes_with_their_addresses() {
        let words = |names: &[&str]| {
            let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
            describe_addresses("http://troupe", &names)
        };
        assert!(words(&[]).ends_with("connect MCP clients to http://troupe/mcp"));
        assert_eq!(
            words(&["support"]),
            "connect MCP clients to http://troupe/mcp/virtual/support"
        );
    }
}
