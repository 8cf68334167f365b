//! `troupe user …` and `troupe group …`

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Subcommand;
use serde_json::{Value, json};
use troupe_protocol::{
    access::{
        AccountSubject, Group, KeyInfo, NewGroup, NewUser, Role, User, UserInvitation, UserKind, UserPatch,
    },
    api::{PAGE_ITEMS_MAX, Page},
};

use super::key::{all_keys, note_container, role};
use super::personal_data;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, ago, quoted};

#[derive(Debug, Subcommand)]
pub enum UserCommand {
    /// Add a user: a person or a program.
    Add {
        /// Name of the user.
        name: String,
        /// Role of the user: user, operator or admin. The user's keys cannot have a higher role.
        #[arg(long, default_value_t = Role::User, value_parser = role)]
        role: Role,
        /// Add the user to this group; can be repeated.
        #[arg(long = "group", value_name = "GROUP")]
        groups: Vec<String>,
        /// Mark the user as a program, such as an agent or a script.
        #[arg(long)]
        program: bool,
        /// Subject of the account with which the user will sign in: its claim `sub`, unless oauth.subject_claim names
        /// another. The user's rules then apply from the first sign-in.
        #[arg(long, value_name = "SUBJECT")]
        account: Option<String>,
        /// Issuer URL of the account's identity provider [default: the only provider].
        #[arg(long, value_name = "URL", requires = "account")]
        issuer: Option<String>,
    },
    /// List the users.
    #[command(alias = "ls")]
    List,
    /// Show the warnings, limits, keys, rights and calls of a user or client.
    ///
    /// Operators see only the warnings and calls. The exit code is 1 if the name has no user, key, warning or recent call.
    Show {
        /// Name of a user, key or account. A key stands for its user. If a user has the same name, write key:NAME.
        name: String,
    },
    /// Create a one-time link that signs the user in to the web UI. Earlier links of the user stop working.
    ///
    /// The link is valid for seven days. It works on other machines only if `edge.public_url` is set.
    Invite {
        /// Name of the user.
        name: String,
    },
    /// Change the role of a user.
    ///
    /// For a user of an identity provider, the role holds until the role changes at the provider.
    Role {
        /// Name of the user.
        name: String,
        /// Role of the user: user, operator or admin. The user's keys cannot have a higher role.
        #[arg(value_parser = role)]
        role: Role,
    },
    /// Deactivate a user. The user's keys, accounts and sessions stop working, and open connections are closed.
    Deactivate {
        /// Name of the user.
        name: String,
    },
    /// Restore the access of a deactivated user.
    Activate {
        /// Name of the user.
        name: String,
    },
    /// Link an account of your authorization server to a user.
    ///
    /// `troupe user list` shows an account without a link as a separate user. The link moves the keys, conversations
    /// and documents of that separate user to NAME. A user with several accounts has the groups of all of them.
    Link {
        /// Name of the user.
        name: String,
        /// Name of the account; see `troupe user list`.
        #[arg(long)]
        account: String,
    },
    /// Unlink an account of your authorization server from a user. The account becomes a separate user again.
    ///
    /// The keys, conversations and documents that `troupe user link` moved belong to the separate user again. `troupe
    /// user list` shows the separate user after the account sends its next request.
    Unlink {
        /// Name of the user.
        name: String,
        /// Name of the linked account; see `troupe user list`.
        #[arg(long)]
        account: String,
    },
    /// Remove a user, and the user's keys, sessions and accounts at servers.
    ///
    /// A user that access rules name cannot be removed; remove the rules first. A person with an account of an identity
    /// provider can sign in again, unless you deactivate the user before the removal.
    Remove {
        /// Name of the user.
        name: String,
    },
    /// Erase a user for good, with chats, documents, accounts, private home folders and stored results.
    ///
    /// Audit entries and call records stay under a pseudonym. The command also erases a user that was removed earlier.
    /// Repeat it if it was interrupted. The exit code is 1 if a node has not finished, for example because it is down.
    Erase {
        /// Name of the user, or the ID if several users have had the name.
        name: String,
        /// Skip the confirmation prompt. Required without a terminal.
        #[arg(long, short = 'y')]
        yes: bool,
    },
    /// Save your own chats, documents and user record as a tar archive.
    ///
    /// The archive has the files that you added and can still read, and your keys without their secrets. The web UI offers it under
    /// "My accounts".
    Download {
        /// Path of the new archive.
        file: PathBuf,
    },
}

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

pub async fn run(client: &Client, command: UserCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        UserCommand::Add {
            name,
            role,
            groups,
            program,
            account,
            issuer,
        } => {
            let new = NewUser {
                kind: if program {
                    UserKind::Program
                } else {
                    UserKind::Person
                },
                name,
                role,
                groups,
                account: account.map(|subject| AccountSubject { issuer, subject }),
            };
            add(client, &new, output).await?;
        }
        UserCommand::List => {
            let users = client.get(&["users"], &[limit()]).await?;
            output.show(users, |page: Page<User>| describe_users(page.items))?;
        }
        UserCommand::Show { name } => return super::user_show::run(client, &name, output).await,
        UserCommand::Invite { name } => {
            let invitation = client.post(&["users", &name, "invitation"], &json!({})).await?;
            let url = invitation["url"].as_str().unwrap_or_default().to_owned();
            output.show(invitation, |invitation: UserInvitation| {
                format!(
                    "{}\nThe link works once, until {}.",
                    invitation.url, invitation.expires_at
                )
            })?;
            note_container(client, &url, output);
        }
        UserCommand::Role { name, role } => {
            let patch = UserPatch {
                role: Some(role),
                ..UserPatch::default()
            };
            let changed = client.patch(&["users", &name], &patch).await?;
            output.show(changed, |user: User| {
                format!("user {} has the role {}", user.name, user.role)
            })?;
        }
        UserCommand::Deactivate { name } => set_deactivated(client, &name, true, output).await?,
        UserCommand::Activate { name } => set_deactivated(client, &name, false, output).await?,
        UserCommand::Link { name, account } => {
            let body = json!({ "account": account });
            let linked = client.post(&["users", &name, "accounts"], &body).await?;
            output.show(linked, |user: User| format!("linked {account} to {}", user.name))?;
        }
        UserCommand::Unlink { name, account } => {
            let unlinked = client.delete(&["users", &name, "accounts", &account]).await?;
            output.show(unlinked, |user: User| {
                format!("unlinked {account} from {}", user.name)
            })?;
        }
        UserCommand::Remove { name } => remove(client, &name, output).await?,
        UserCommand::Erase { name, yes } => return personal_data::erase(client, &name, yes, output).await,
        UserCommand::Download { file } => personal_data::download(client, &file, output).await?,
    }
    Ok(ExitCode::SUCCESS)
}

pub async fn run_group(client: &Client, command: GroupCommand, output: Output) -> Result<ExitCode, CliError> {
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
            // Nodes of earlier releases erase claims that a request lacks.
            let claims = if no_claims || !claims.is_empty() {
                claims
            } else {
                before.clone()
            };
            before.retain(|claim| !claims.contains(claim));
            let put = client
                .post(
                    &["groups"],
                    &NewGroup {
                        name,
                        claims: Some(claims),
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
            let users = read::<Page<User>>(client.get(&["users"], &[limit()]).await?)?.items;
            output.show(groups, |page: Page<Group>| describe_groups(page.items, &users))?;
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
        GroupCommand::Leave { group, users } => {
            for name in &users {
                change_groups(client, name, |groups| groups.retain(|known| *known != group)).await?;
            }
            output.show(json!({}), |_: Value| format!("{} left {group}", users.join(", ")))?;
        }
        GroupCommand::Remove { name } => {
            let answer = client.delete(&["groups", &name]).await?;
            output.show(answer, |_: Value| format!("removed group {name}"))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn add(client: &Client, new: &NewUser, output: Output) -> Result<(), CliError> {
    let made = client.post(&["users"], new).await?;
    let is_deactivated = made["is_deactivated"] == true;
    output.show(made, |user: User| {
        format!("created user {} (role: {})", user.name, user.role)
    })?;
    let name = quoted(&new.name);
    if is_deactivated {
        output.note(&format!(
            "the account was deactivated before its removal, and stays so until `troupe user activate {name}`"
        ));
    } else {
        output.note(&format!(
            "create a key with `troupe key add NAME --user {name}`, or a sign-in link with `troupe user invite {name}`"
        ));
    }
    Ok(())
}

async fn remove(client: &Client, name: &str, output: Output) -> Result<(), CliError> {
    let user = read::<User>(client.get(&["users", name], &[]).await?)?;
    let keys = keys_to_check(client, output).await;
    let answer = client.delete(&["users", name]).await?;
    output.show(answer, |_: Value| describe_removed(name, &keys))?;
    if !user.is_deactivated && !user.account_ids().is_empty() {
        output.note(&format!(
            "the person can sign in again as a new user; to prevent that, run `troupe user add {0} --account SUBJECT` \
             and `troupe user deactivate {0}`",
            quoted(name)
        ));
    }
    note_remaining_keys(&user, &keys, output);
    Ok(())
}

/// Empty if the keys cannot be read, because that must not prevent a withdrawal.
async fn keys_to_check(client: &Client, output: Output) -> Vec<KeyInfo> {
    all_keys(client).await.unwrap_or_else(|error| {
        output.note(&format!(
            "cannot check which keys of this user stay valid ({error}); look for them with `troupe key list`"
        ));
        Vec::new()
    })
}

/// Names the keys without a user that a leaver has created, and may still have.
fn note_remaining_keys(user: &User, keys: &[KeyInfo], output: Output) {
    // A key records the name of the key, user or account that created it.
    let mut names = vec![user.name.clone(), format!("oauth:{}", user.name)];
    names.extend(
        user.accounts
            .iter()
            .map(|account| format!("oauth:{}", account.name)),
    );
    let own = keys.iter().filter(|key| key.user.as_ref() == Some(&user.name));
    names.extend(own.map(|key| key.name.clone()));
    for key in keys {
        let has_ended = key
            .expires_at
            .is_some_and(|end| end.as_jiff() <= crate::system::now());
        if key.user.is_none() && key.sponsor.is_none() && !has_ended && names.contains(&key.created_by) {
            output.note(&format!(
                "{} created the key {} (role: {}), which has no user and stays valid; revoke it with `troupe key revoke {}`",
                user.name,
                key.name,
                key.role,
                quoted(&key.name)
            ));
        }
    }
}

fn describe_removed(name: &str, keys: &[KeyInfo]) -> String {
    let own = keys.iter().filter(|key| key.user.as_deref() == Some(name));
    let own: Vec<&str> = own.map(|key| key.name.as_str()).collect();
    match own.as_slice() {
        [] => format!("removed user {name}"),
        own => format!("removed user {name} and its keys: {}", own.join(", ")),
    }
}

fn limit() -> (&'static str, String) {
    ("limit", PAGE_ITEMS_MAX.to_string())
}

fn read<T: serde::de::DeserializeOwned>(answer: Value) -> Result<T, CliError> {
    serde_json::from_value(answer).map_err(|error| CliError::unknown_format(&error))
}

async fn set_deactivated(
    client: &Client,
    name: &str,
    is_deactivated: bool,
    output: Output,
) -> Result<(), CliError> {
    let patch = UserPatch {
        is_deactivated: Some(is_deactivated),
        ..UserPatch::default()
    };
    // Before the change, which may end the caller's own access.
    let keys = if is_deactivated {
        keys_to_check(client, output).await
    } else {
        Vec::new()
    };
    let changed = client.patch(&["users", name], &patch).await?;
    let user = read::<User>(changed.clone())?;
    output.show(changed, |user: User| {
        if user.is_deactivated {
            format!("deactivated user {}", user.name)
        } else {
            format!("activated user {}", user.name)
        }
    })?;
    if is_deactivated {
        note_remaining_keys(&user, &keys, output);
    }
    Ok(())
}

async fn change_groups(
    client: &Client,
    name: &str,
    change: impl FnOnce(&mut Vec<String>),
) -> Result<(), CliError> {
    let mut groups = read::<User>(client.get(&["users", name], &[]).await?)?.groups;
    change(&mut groups);
    let patch = UserPatch {
        groups: Some(groups),
        ..UserPatch::default()
    };
    client.patch(&["users", name], &patch).await.map(drop)
}

fn describe_users(users: Vec<User>) -> String {
    let mut table = Table::new(&["name", "kind", "role", "groups", "accounts", "state", "created"]);
    for user in users {
        let accounts: Vec<String> = user.accounts.into_iter().map(|account| account.name).collect();
        let groups: Vec<String> = user.groups.into_iter().chain(user.claims).collect();
        table.row([
            user.name,
            user.kind.to_string(),
            user.role.to_string(),
            groups.join(", "),
            accounts.join(", "),
            if user.is_deactivated {
                "deactivated"
            } else {
                "active"
            }
            .to_owned(),
            ago(user.created_at),
        ]);
    }
    table.or("no users; create one with `troupe user add NAME`")
}

fn describe_groups(groups: Vec<Group>, users: &[User]) -> String {
    let mut table = Table::new(&["name", "members", "claims", "owns", "audits", "plans"]);
    for group in groups {
        let members = users.iter().filter(|user| user.groups.contains(&group.name));
        let members: Vec<&str> = members.map(|user| user.name.as_str()).collect();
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
