//! `--share`, and the hint at it, for the commands that add servers.

use clap::Args;
use serde_json::json;
use troupe_protocol::access::{AccessRule, RuleCaller, ServerAccess, listed};
use troupe_protocol::api::{PAGE_ITEMS_MAX, Page};

use super::callers::CallerList;
use super::impact::read_default;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, quoted};

#[derive(Debug, Clone, Default, Args)]
pub struct ShareArgs {
    /// Let these callers use it too: everyone, user:NAME, group:NAME, key:NAME or role:ROLE; comma-separated [default:
    /// only administrators and the clients that they connect].
    ///
    /// This adds an allow rule, as `troupe access allow` does. The callers use the server with its login.
    #[arg(long, value_name = "CALLERS")]
    share: Option<CallerList>,
}

/// The callers with whom new servers are to be shared.
pub struct ShareWith(Vec<RuleCaller>);

impl ShareArgs {
    /// Checks the callers, before the command asks for anything else.
    pub async fn check(&self, client: &Client) -> Result<ShareWith, CliError> {
        let Some(callers) = &self.share else {
            return Ok(ShareWith(Vec::new()));
        };
        let callers = callers.resolve(client).await?;
        super::callers::check_known(client, &callers).await?;
        Ok(ShareWith(callers))
    }
}

impl ShareWith {
    /// For the request that adds the servers.
    pub fn query(&self) -> Vec<(&'static str, String)> {
        if !self.has_callers() {
            return Vec::new();
        }
        vec![("share", self.joined())]
    }

    pub fn has_callers(&self) -> bool {
        !self.0.is_empty()
    }

    /// For a dry run.
    pub fn announce(&self, servers: &[String], output: Output) {
        if self.has_callers() && !servers.is_empty() {
            output.note(&format!(
                "would share {} with {}",
                listed(servers),
                listed(&self.0)
            ));
        }
    }

    /// Says with whom these servers are shared, or else how to share them.
    pub async fn report(
        &self,
        client: &Client,
        servers: Vec<String>,
        output: Output,
    ) -> Result<(), CliError> {
        if !self.has_callers() {
            note_unshared(client, servers, output).await;
            return Ok(());
        }
        // During an upgrade, a node of the last release adds the server and ignores the callers.
        for server in &servers {
            if !self.has_rule(client, server).await? {
                return Err(CliError::Failed(format!(
                    "{server} is registered, but the node has not shared it; run `troupe access allow {} {server}`",
                    quoted(&self.joined())
                )));
            }
        }
        if !servers.is_empty() {
            output.note(&format!("shared {} with {}", listed(&servers), listed(&self.0)));
        }
        Ok(())
    }

    fn joined(&self) -> String {
        Vec::from_iter(self.0.iter().map(ToString::to_string)).join(",")
    }

    async fn has_rule(&self, client: &Client, server: &str) -> Result<bool, CliError> {
        let query = [("search", format!("\"servers\":{}", json!([server])))];
        let rules = client.get(&["access", "rules"], &query).await?;
        let rules: Page<AccessRule> =
            serde_json::from_value(rules).map_err(|error| CliError::unknown_format(&error))?;
        let mut definitions = rules.items.iter().map(|rule| &rule.definition);
        Ok(definitions
            .any(|rule| rule.closes(server) && self.0.iter().all(|caller| rule.callers.contains(caller))))
    }
}

/// Says what a key without an owner reaches.
pub(super) async fn note_key(client: &Client, name: &str, output: Output) {
    if read_default(client).await.of_new_servers() == ServerAccess::Admins {
        output.note(&format!(
            "the key reaches only shared servers; run `troupe access allow {} SERVER`, or use --mine for a client of your own",
            quoted(&format!("key:{name}"))
        ));
    }
}

async fn note_unshared(client: &Client, mut servers: Vec<String>, output: Output) {
    let default = read_default(client).await;
    let whom = match default.of_new_servers() {
        ServerAccess::Open => return,
        ServerAccess::Admins => "only administrators and their clients",
        ServerAccess::Closed => "no user, because new servers are closed by default",
    };
    let query = [("limit", PAGE_ITEMS_MAX.to_string())];
    let rules = client.get(&["access", "rules"], &query).await.ok();
    let rules: Option<Page<AccessRule>> = rules.and_then(|rules| serde_json::from_value(rules).ok());
    let rules = rules.map(|page| page.items).unwrap_or_default();
    let is_shared = |server: &str| rules.iter().any(|rule| rule.definition.closes(server));
    servers.retain(|server| !default.open_servers.contains(server) && !is_shared(server));
    let (verb, name) = match servers.as_slice() {
        [] => return,
        [name] => ("serves", name.as_str()),
        _ => ("serve", "SERVER"),
    };
    output.note(&format!(
        "{} {verb} {whom}; to share, run `troupe access allow CALLERS {name}`, with everyone, a user or a group",
        listed(&servers)
    ));
}
