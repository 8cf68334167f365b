//! `troupe user …`

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Subcommand;
use http::Method;
use serde_json::{Value, json};
use troupe_protocol::{
    access::{AccountSubject, ListedUser, NewUser, Role, User, UserInvitation, UserKind, UserPatch},
    api::{PAGE_ITEMS_MAX, Page},
    time::Timestamp,
};

use super::impact::{BUILTIN_SERVER_STAYS, read_default};
use super::key::{note_container, role};
use super::personal_data;
use crate::change::ChangeArgs;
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
        /// Give the user these servers or virtual servers, and no others, as `troupe access only` does; comma-separated.
        #[arg(long, value_name = "SERVERS", value_delimiter = ',')]
        only: Option<Vec<String>>,
        /// End of the user's access, as for `troupe user until`.
        #[arg(long, value_name = "DATE", value_parser = super::end)]
        until: Option<Timestamp>,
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
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Deactivate a user. The user's keys, accounts and sessions stop working, and open connections are closed.
    Deactivate {
        /// Name of the user.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Set or remove the end date of a user. From then on, the user is refused like a deactivated one.
    ///
    /// Neither an identity provider, a restore nor a setup file without `expires_at` removes the date.
    Until {
        /// Name of the user.
        name: String,
        /// A duration such as 30d, a date such as 2030-01-31, which begins at midnight UTC, a time such as
        /// 2030-01-31T18:00:00+01:00, or never.
        #[arg(value_parser = end_date)]
        date: EndDate,
        #[command(flatten)]
        change: ChangeArgs,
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
    /// A user that access rules name cannot be removed; remove the rules first. The user's own list of `troupe access only`, and what it has granted, goes with the user. The user's accounts of identity
    /// providers cannot sign in until you add the user with `--account` and activate it.
    Remove {
        /// Name of the user.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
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

/// `None` for no end.
#[derive(Debug, Clone, Copy)]
pub struct EndDate(Option<Timestamp>);

fn end_date(text: &str) -> Result<EndDate, String> {
    if text == "never" {
        return Ok(EndDate(None));
    }
    super::end(text).map(|end| EndDate(Some(end)))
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
            only,
            until,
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
                expires_at: until,
                only_servers: only,
            };
            add(client, &new, output).await?;
        }
        UserCommand::List => {
            let users = client.get(&["users"], &[limit()]).await?;
            output.show(users, |page: Page<ListedUser>| describe_users(page.items))?;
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
        UserCommand::Role { name, role, change } => {
            let patch = UserPatch {
                role: Some(role),
                ..UserPatch::default()
            };
            let describe = |user: User| format!("user {} has the role {}", user.name, user.role);
            change_user(client, &name, &patch, change, output, describe).await?;
        }
        UserCommand::Until { name, date, change } => {
            let patch = UserPatch {
                expires_at: Some(date.0),
                ..UserPatch::default()
            };
            let describe = |user: User| format!("user {} is {}", user.name, describe_state(&user));
            change_user(client, &name, &patch, change, output, describe).await?;
        }
        UserCommand::Deactivate { name, change } => {
            set_deactivated(client, &name, true, change, output).await?
        }
        UserCommand::Activate { name } => {
            set_deactivated(client, &name, false, ChangeArgs::default(), output).await?
        }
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
        UserCommand::Remove { name, change } => {
            let done = format!("removed user {name}");
            client.remove(&["users", &name], change, output, &done).await?;
        }
        UserCommand::Erase { name, yes } => return personal_data::erase(client, &name, yes, output).await,
        UserCommand::Download { file } => personal_data::download(client, &file, output).await?,
    }
    Ok(ExitCode::SUCCESS)
}

async fn add(client: &Client, new: &NewUser, output: Output) -> Result<(), CliError> {
    let made = client.post(&["users"], new).await?;
    let is_deactivated = made["is_deactivated"] == true;
    output.show(made, |user: User| {
        let end = user.expires_at.map(|end| format!(", until {}", end.as_jiff()));
        format!(
            "created user {} (role: {}{})",
            user.name,
            user.role,
            end.unwrap_or_default()
        )
    })?;
    if let Some(servers) = &new.only_servers {
        output.note(&format!(
            "{} may use only {}; {BUILTIN_SERVER_STAYS}",
            new.name,
            servers.join(", ")
        ));
    }
    let name = quoted(&new.name);
    if is_deactivated {
        output.note(&format!(
            "the account is that of a removed user, so the user is deactivated until `troupe user activate {name}`"
        ));
    } else {
        output.note(&format!(
            "create a key with `troupe key add NAME --user {name}`, or a sign-in link with `troupe user invite {name}`"
        ));
    }
    if new.only_servers.is_none() && new.role != Role::Admin && read_default(client).await.closed {
        output.note(&format!(
            "{} may use only the servers that are shared; to share one, run `troupe access allow {} SERVER`",
            new.name,
            quoted(&format!("user:{}", new.name))
        ));
    }
    Ok(())
}

async fn change_user(
    client: &Client,
    name: &str,
    patch: &UserPatch,
    args: ChangeArgs,
    output: Output,
    describe: fn(User) -> String,
) -> Result<(), CliError> {
    let path = ["users", name];
    match client
        .change(Method::PATCH, &path)
        .previewed(args, output)
        .send(patch)
        .await?
    {
        Some(changed) => output.show(changed, describe),
        None => Ok(()),
    }
}

pub(super) fn limit() -> (&'static str, String) {
    ("limit", PAGE_ITEMS_MAX.to_string())
}

pub(super) fn read<T: serde::de::DeserializeOwned>(answer: Value) -> Result<T, CliError> {
    serde_json::from_value(answer).map_err(|error| CliError::unknown_format(&error))
}

async fn set_deactivated(
    client: &Client,
    name: &str,
    is_deactivated: bool,
    args: ChangeArgs,
    output: Output,
) -> Result<(), CliError> {
    let patch = UserPatch {
        is_deactivated: Some(is_deactivated),
        ..UserPatch::default()
    };
    change_user(client, name, &patch, args, output, |user| match user.expires_at {
        _ if user.is_deactivated => format!("deactivated user {}", user.name),
        Some(end) => format!("activated user {} until {}", user.name, end.as_jiff()),
        None => format!("activated user {}", user.name),
    })
    .await
}

fn has_expired(user: &User) -> bool {
    user.expires_at
        .is_some_and(|end| end.as_jiff() <= crate::system::now())
}

fn describe_state(user: &User) -> String {
    match user.expires_at.map(Timestamp::as_jiff) {
        _ if user.is_deactivated => "deactivated".to_owned(),
        Some(end) if has_expired(user) => format!("expired since {end}"),
        Some(end) => format!("active until {end}"),
        None => "active".to_owned(),
    }
}

fn describe_users(users: Vec<ListedUser>) -> String {
    let mut table = Table::new(&["name", "kind", "role", "groups", "accounts", "state", "created"]);
    for ListedUser { user, member_of } in users {
        let state = describe_state(&user);
        let accounts: Vec<String> = user.accounts.into_iter().map(|account| account.name).collect();
        table.row([
            user.name,
            user.kind.to_string(),
            user.role.to_string(),
            member_of.join(", "),
            accounts.join(", "),
            state,
            ago(user.created_at),
        ]);
    }
    table.or("no users; create one with `troupe user add NAME`")
}
