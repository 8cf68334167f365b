//! `troupe account …`: the accounts that the caller has at servers.

use std::{collections::BTreeMap, process::ExitCode, time::Duration};

use clap::{Args, Subcommand};
use serde_json::Value;
use tokio::time::Instant;
use troupe_protocol::{
    api::Page,
    server::{AccountLogin, AccountValues, ClearText, ServerAccount},
    upstream::LoginGrant,
};

use super::secret::read_value;
use super::server::log::{self, LogArgs};
use super::server::login::{origin, renewal_warning};
use crate::client::Client;
use crate::duration::milliseconds;
use crate::error::CliError;
use crate::output::{Output, Table, ago, or_dash};

const LOGIN_POLL: Duration = Duration::from_millis(500);

#[derive(Debug, Subcommand)]
pub enum AccountCommand {
    /// List the servers that require a personal account, and show whether your account is connected.
    #[command(alias = "ls")]
    List {
        /// Show the accounts of this user instead of your own. Requires the role admin.
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
    },
    /// Connect your account at a server.
    ///
    /// If the server uses OAuth, the command prints a link to log in with a browser. Otherwise, the command reads the
    /// credentials, such as a token, from standard input or a prompt.
    Connect(ConnectArgs),
    /// Print the log of your own connection to a server. Only you can read this log.
    ///
    /// The log has the last 200 lines, without your credentials, and is lost when its node stops.
    Log(LogArgs),
    /// Disconnect your account at a server, and delete its credentials.
    Disconnect {
        /// Name of the server.
        server: String,
        /// Disconnect the account of this user instead of your own. Requires the role admin.
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
    },
}

#[derive(Debug, Args)]
pub struct ConnectArgs {
    /// Name of the server.
    server: String,
    /// Connect the account of this user, such as a program, instead of your own. Requires the role admin.
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// OAuth client ID for a login without a browser (client credentials grant). The command reads the client secret
    /// from the environment variable TROUPE_CLIENT_SECRET or a prompt.
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// Use localhost instead of 127.0.0.1 in the link, and so in the redirect URI, as Slack and Salesforce require.
    #[arg(long, conflicts_with = "client_id")]
    localhost: bool,
    /// Maximum time to wait for the login in the browser, such as 30s.
    #[arg(long, visible_alias = "wait", value_name = "DURATION", value_parser = milliseconds::<u64>, default_value_t = 600_000)]
    wait_ms: u64,
}

pub async fn run(client: &Client, command: AccountCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        AccountCommand::List { user } => {
            let accounts = client.get(&["accounts"], &query_of(user)).await?;
            output.show(accounts, |page: Page<ServerAccount>| describe_list(page.items))?;
        }
        AccountCommand::Connect(args) => return connect(client, args, output).await,
        AccountCommand::Log(args) => return log::run(client, "accounts", args, output).await,
        AccountCommand::Disconnect { server, user } => {
            let answer = client
                .delete_with(&["accounts", &server], &query_of(user))
                .await?;
            output.show(answer, |_: Value| format!("disconnected the account at {server}"))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn query_of(user: Option<String>) -> Vec<(&'static str, String)> {
    user.map(|user| ("user", user)).into_iter().collect()
}

async fn connect(client: &Client, args: ConnectArgs, output: Output) -> Result<ExitCode, CliError> {
    let server = args.server;
    let query = query_of(args.user);
    let account = account_at(client, &server, &query).await?;
    if !account.values.is_empty() {
        let mut values = BTreeMap::new();
        for value in account.values {
            let entered = read_value(&value.name)?;
            values.insert(value.name, ClearText::from(entered));
        }
        let body = AccountValues { values };
        let connected = client.put_with(&["accounts", &server], &query, &body).await?;
        let is_accepted = connected["problem"].is_null();
        output.show(connected, |account: ServerAccount| match account.problem {
            None => format!("connected the account at {server}"),
            Some(problem) if account.is_connected && account.is_rejected => problem,
            Some(problem) if account.is_connected => {
                format!(
                    "the values are stored as untested, in place of any former ones, because the test of the account failed: {problem}"
                )
            }
            Some(problem) => format!("the account at {server} is not connected: {problem}"),
        })?;
        return Ok(if is_accepted {
            ExitCode::SUCCESS
        } else {
            ExitCode::FAILURE
        });
    }
    if let Some(client_id) = args.client_id {
        let secret = std::env::var("TROUPE_CLIENT_SECRET").ok();
        let secret = secret.map_or_else(|| read_value("the client secret"), Ok)?;
        let login = AccountLogin {
            origin: client.base().to_string(),
            grant: LoginGrant::ClientCredentials,
            client_id: Some(client_id),
            client_secret: Some(secret.into()),
            ..AccountLogin::default()
        };
        let path = ["accounts", server.as_str(), "login"];
        let answer = client.post_with(&path, &query, &login).await?;
        output.show(answer, |_: Value| format!("connected the account at {server}"))?;
        return Ok(ExitCode::SUCCESS);
    }
    if !query.is_empty() {
        return Err(CliError::Usage(format!(
            "server {server} uses OAuth, so users connect their own accounts in the web UI; to connect a program, add \
             --client-id ID"
        )));
    }
    let origin = origin(client, args.localhost)?;
    let base = origin.as_str().trim_end_matches('/');
    output.note(&format!(
        "to connect your account at {server}, sign in to the web UI and open:\n  \
         {base}/#/accounts?connect={server}\nwaiting …"
    ));
    let deadline = Instant::now() + Duration::from_millis(args.wait_ms);
    while Instant::now() < deadline {
        let now = account_at(client, &server, &query).await?;
        if now.is_connected && now.renewed_at != account.renewed_at {
            let warning = renewal_warning(now.cannot_renew, now.ends_at);
            let shown = serde_json::to_value(now).map_err(|error| CliError::Failed(error.to_string()))?;
            output.show(shown, |_: Value| {
                format!("connected your account at {server}{warning}")
            })?;
            return Ok(ExitCode::SUCCESS);
        }
        tokio::time::sleep(LOGIN_POLL).await;
    }
    Err(CliError::Failed(format!(
        "the login to {server} timed out after {} ms; run the command again, or allow more time with --wait-ms",
        args.wait_ms
    )))
}

async fn account_at(
    client: &Client,
    server: &str,
    query: &[(&str, String)],
) -> Result<ServerAccount, CliError> {
    let accounts = client.get(&["accounts"], query).await?;
    let page: Page<ServerAccount> =
        serde_json::from_value(accounts).map_err(|error| CliError::unknown_format(&error))?;
    let mut accounts = page.items.into_iter();
    let found = accounts.find(|account| account.server.as_str() == server);
    found.ok_or_else(|| {
        CliError::Failed(format!(
            "server {server} does not exist or requires no personal account; see `troupe account list`"
        ))
    })
}

fn describe_list(accounts: Vec<ServerAccount>) -> String {
    let mut table = Table::new(&["server", "state", "connected", "renewed"]);
    for account in accounts {
        let state = match (account.is_connected, account.is_automatic) {
            (true, _) if account.problem.is_some() => "credentials rejected",
            (true, _) if account.is_untested => "connected, untested",
            (true, _) => "connected",
            (false, true) => "connects at the first call",
            (false, false) => account.problem.as_deref().unwrap_or("not connected"),
        };
        let end = match account.ends_at {
            Some(ends_at) => format!(" until {:.0} (cannot be renewed)", ends_at.as_jiff()),
            None if account.cannot_renew => " (cannot be renewed)".to_owned(),
            None => String::new(),
        };
        table.row([
            account.server.to_string(),
            format!("{state}{end}"),
            or_dash(account.connected_at.map(ago)),
            or_dash(account.renewed_at.map(ago)),
        ]);
    }
    table.or("no server requires a personal account")
}
