//! `troupe group …`

use std::process::ExitCode;

use clap::Subcommand;
use serde_json::{Value, json};
use troupe_protocol::{
    access::{Group, ListedGroup, ListedUser, NewGroup, User, UserPatch},
    api::Page,
};

use super::user::{limit, read};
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
        #[arg(long, value_name = "SERVER")]
        owns: Vec<String>,
        /// Remove all servers of --owns from the group.
        #[arg(long, conflicts_with = "owns")]
        no_owns: bool,
        /// Let the members read the audit log, the call records and the access rules.
        #[arg(long)]
        audits: bool,
        /// Take --audits back.
        #[arg(long, conflicts_with = "audits")]
        no_audits: bool,
        /// Let the members run `troupe export` and `troupe apply --dry-run`.
        #[arg(long)]
        plans: bool,
        /// Take --plans back.
        #[arg(long, conflicts_with = "plans")]
        no_plans: bool,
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
    },
    /// Remove users from a group.
    Leave {
        /// Name of the group.
        group: String,
        /// Names of the users.
        #[arg(required = true)]
        users: Vec<String>,
    },
    /// Remove a group, but not the users in the group.
    ///
    /// A group that access rules or limits name cannot be removed; remove those first.
    Remove {
        /// Name of the group.
        name: String,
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
        } => {
            let groups = read::<Page<Group>>(
                client
                    .get(&["groups"], &[limit(), ("search", name.clone())])
                    .await?,
            )?;
            let known = groups.items.into_iter().find(|group| group.name == name);
            let mut before = known.map(|group| group.claims).unwrap_or_default();
            let claims = (no_claims || !claims.is_empty()).then_some(claims);
            before.retain(|claim| claims.as_ref().is_some_and(|claims| !claims.contains(claim)));
            let put = client
                .post(
                    &["groups"],
                    &NewGroup {
                        name,
                        claims,
                        owns: (no_owns || !owns.is_empty()).then_some(owns),
                        audits: (audits || no_audits).then_some(audits),
                        plans: (plans || no_plans).then_some(plans),
                    },
                )
                .await?;
            output.show(put, |group: Group| format!("saved group {}", group.name))?;
            if !before.is_empty() {
                output.note(&format!(
                    "the group no longer has these claims: {}",
                    before.join(", ")
                ));
            }
        }
        GroupCommand::List => {
            let groups = client.get(&["groups"], &[limit()]).await?;
            output.show(groups, |page: Page<ListedGroup>| describe_groups(page.items))?;
        }
        GroupCommand::Join { group, users } => {
            for name in &users {
                change_groups(client, name, |groups| {
                    if !groups.contains(&group) {
                        groups.push(group.clone());
                    }
                })
                .await?;
            }
            output.show(json!({}), |_: Value| {
                format!("{} joined {group}", users.join(", "))
            })?;
        }
        GroupCommand::Leave { group, users } => leave(client, &group, users, output).await?,
        GroupCommand::Remove { name } => {
            let answer = client.delete(&["groups", &name]).await?;
            output.show(answer, |_: Value| format!("removed group {name}"))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn leave(client: &Client, group: &str, users: Vec<String>, output: Output) -> Result<(), CliError> {
    let mut left = Vec::new();
    let mut staying = Vec::new();
    for name in users {
        let changed = change_groups(client, &name, |groups| groups.retain(|known| known != group)).await?;
        if changed.member_of.iter().any(|known| known == group) {
            staying.push(name);
        } else {
            left.push(name);
        }
    }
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

async fn change_groups(
    client: &Client,
    name: &str,
    change: impl FnOnce(&mut Vec<String>),
) -> Result<ListedUser, CliError> {
    let mut groups = read::<User>(client.get(&["users", name], &[]).await?)?.groups;
    change(&mut groups);
    let patch = UserPatch {
        groups: Some(groups),
        ..UserPatch::default()
    };
    read(client.patch(&["users", name], &patch).await?)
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
