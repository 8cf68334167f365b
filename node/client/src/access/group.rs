//! `troupe group …`

use std::process::ExitCode;

use clap::Subcommand;
use http::Method;
use serde_json::{Value, json};
use troupe_protocol::{
    access::{Group, ListedGroup, NewGroup},
    api::Page,
    error::{Code, Problem},
};

use super::user::{limit, read};
use crate::change::{ChangeArgs, note_replaced};
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table};

#[derive(Debug, Subcommand)]
pub enum GroupCommand {
    /// Add a group, or change its single sign-on accounts (--claim), its servers (--owns), --audits or --plans.
    Add {
        /// Name of the group.
        name: String,
        /// Include people whose access token has this value in its groups claim (oauth.group_claim in cluster.toml);
        /// can be repeated. The given values replace the group's current values [default: keep the current values].
        #[arg(long = "claim", value_name = "VALUE")]
        claims: Vec<String>,
        /// Remove all values of --claim from the group.
        #[arg(long, conflicts_with = "claims")]
        no_claims: bool,
        /// Let the members manage the settings, access rules and approvals of this server; can be repeated. The given
        /// servers replace the group's current servers [default: keep the current servers].
        ///
        /// Owners can change a server's title, description, labels, contact, timeouts, concurrent calls and idle stop;
        /// enable, disable, check and restart it; read its log; and change the rules that name only their servers. Its
        /// command, environment, sandbox, address, headers, accounts and sharing, and its upgrade and removal, remain with
        /// administrators.
        ///
        /// Keys that are restricted to some servers or tools get no rights of owners or auditors. Ownership ends when the
        /// server is removed.
        #[arg(long, value_name = "SERVER", help_heading = "Rights of the members")]
        owns: Vec<String>,
        /// Remove all servers of --owns from the group.
        #[arg(long, conflicts_with = "owns", help_heading = "Rights of the members")]
        no_owns: bool,
        /// Let the members read the audit log, the call records and the access rules.
        #[arg(long, help_heading = "Rights of the members")]
        audits: bool,
        /// Take --audits back.
        #[arg(long, conflicts_with = "audits", help_heading = "Rights of the members")]
        no_audits: bool,
        /// Let the members run `troupe export` and `troupe apply --dry-run`.
        #[arg(long, help_heading = "Rights of the members")]
        plans: bool,
        /// Take --plans back.
        #[arg(long, conflicts_with = "plans", help_heading = "Rights of the members")]
        no_plans: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// List the groups and their members.
    #[command(alias = "ls")]
    List,
    /// Add users to a group.
    Join {
        /// Name of the group.
        group: String,
        /// Names of the users.
        #[arg(required = true)]
        users: Vec<String>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Remove users from a group.
    Leave {
        /// Name of the group.
        group: String,
        /// Names of the users.
        #[arg(required = true)]
        users: Vec<String>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Remove a group, but not the users in the group.
    ///
    /// A group that access rules or limits name cannot be removed; remove those first.
    Remove {
        /// Name of the group.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

pub async fn run(client: &Client, command: GroupCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        GroupCommand::Add {
            name,
            claims,
            no_claims,
            owns,
            no_owns,
            audits,
            no_audits,
            plans,
            no_plans,
            change,
        } => {
            let new = NewGroup {
                name,
                claims: (no_claims || !claims.is_empty()).then_some(claims),
                owns: (no_owns || !owns.is_empty()).then_some(owns),
                audits: (audits || no_audits).then_some(audits),
                plans: (plans || no_plans).then_some(plans),
                ..NewGroup::default()
            };
            let put = client.change(Method::POST, &["groups"]).previewed(change, output);
            let put = put
                .merge(&["groups", &new.name], async |_: Option<&Group>| Ok(&new))
                .await?;
            if let Some((before, after)) = put {
                if let Some(before) = before {
                    note_replaced(&new.name, &before, &after, output);
                }
                output.show(after, |group: Group| format!("saved group {}", group.name))?;
            }
        }
        GroupCommand::List => {
            let groups = client.get(&["groups"], &[limit()]).await?;
            output.show(groups, |page: Page<ListedGroup>| describe_groups(page.items))?;
        }
        GroupCommand::Join { group, users, change } => {
            let new = NewGroup {
                name: group,
                join: users,
                ..NewGroup::default()
            };
            if change_members(client, &new, change, output).await? {
                output.show(json!({}), |_: Value| {
                    format!("{} joined {}", new.join.join(", "), new.name)
                })?;
            }
        }
        GroupCommand::Leave { group, users, change } => {
            let new = NewGroup {
                name: group,
                leave: users,
                ..NewGroup::default()
            };
            if change_members(client, &new, change, output).await? {
                show_left(client, new, output).await?;
            }
        }
        GroupCommand::Remove { name, change } => {
            let done = format!("removed group {name}");
            client.remove(&["groups", &name], change, output, &done).await?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns whether the change was made.
async fn change_members(
    client: &Client,
    new: &NewGroup,
    args: ChangeArgs,
    output: Output,
) -> Result<bool, CliError> {
    let name = &new.name;
    // The request would create a group with a mistyped name.
    let edit = async |known: Option<&Group>| {
        let detail = format!("group {name:?} does not exist; see `troupe group list`");
        known
            .map(|_| new)
            .ok_or_else(|| CliError::Problem(Box::new(Problem::new(Code::GroupNotFound, detail))))
    };
    let change = client.change(Method::POST, &["groups"]).previewed(args, output);
    Ok(change.merge(&["groups", name], edit).await?.is_some())
}

async fn show_left(client: &Client, new: NewGroup, output: Output) -> Result<(), CliError> {
    let group = &new.name;
    let members = read::<ListedGroup>(client.get(&["groups", group], &[]).await?)?.members;
    let (staying, left): (Vec<String>, Vec<String>) =
        new.leave.into_iter().partition(|name| members.contains(name));
    let mut lines = Vec::new();
    if !left.is_empty() {
        lines.push(format!("{} left {group}", left.join(", ")));
    }
    for name in &staying {
        lines.push(format!(
            "{name} stays in {group}, because the account has a claim of the group; remove the person at the identity provider"
        ));
    }
    let answer = if staying.is_empty() {
        json!({})
    } else {
        json!({ "members_by_claim": staying })
    };
    output.show(answer, |_: Value| lines.join("\n"))
}

fn describe_groups(groups: Vec<ListedGroup>) -> String {
    let mut table = Table::new(&["name", "members", "claims", "owns", "audits", "plans"]);
    for ListedGroup { group, members } in groups {
        table.row([
            group.name,
            members.join(", "),
            group.claims.join(", "),
            group.delegation.owns.join(", "),
            if group.delegation.audits { "yes" } else { "" }.to_owned(),
            if group.delegation.plans { "yes" } else { "" }.to_owned(),
        ]);
    }
    table.or("no groups; create one with `troupe group add NAME`")
}
