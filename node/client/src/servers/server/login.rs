//! `troupe server login`

use std::{process::ExitCode, time::Duration};

use clap::Args;
use serde_json::Value;
use tokio::time::Instant;
use troupe_protocol::{
    server::ClearText,
    upstream::{LoginGrant, ServerLogin},
};

use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

const LOGIN_POLL: Duration = Duration::from_millis(500);

#[derive(Debug, Args)]
pub struct LoginArgs {
    /// Name of the server.
    name: String,
    /// OAuth client ID that the authorization server issued for Troupe [default: Troupe registers itself with the
    /// authorization server].
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// OAuth client secret, or a private key (PEM) for --client-credentials. Other users of this machine can read
    /// command-line options: prefer the environment variable TROUPE_CLIENT_SECRET.
    #[arg(
        long,
        env = "TROUPE_CLIENT_SECRET",
        hide_env_values = true,
        value_name = "SECRET",
        requires = "client_id"
    )]
    client_secret: Option<String>,
    /// Log in as a program, without a browser (OAuth client credentials grant).
    #[arg(long, requires = "client_id")]
    client_credentials: bool,
    /// Leave out the OAuth parameter `resource` (RFC 8707). Use this option if the authorization server rejects the
    /// parameter.
    #[arg(long)]
    no_resource: bool,
    /// Log in although the authorization server does not announce PKCE. Use this option only if its documentation says
    /// that it supports PKCE with S256.
    #[arg(long)]
    assume_pkce: bool,
    /// Register Troupe as a client, instead of using its client ID metadata document. Use this option if the
    /// authorization server cannot reach Troupe's public address.
    #[arg(long, conflicts_with = "client_id")]
    register: bool,
    /// OAuth scope to request; can be repeated [default: chosen by the server].
    #[arg(long = "scope", value_name = "SCOPE")]
    scopes: Vec<String>,
    /// Maximum time to wait for the login, in milliseconds.
    #[arg(long, value_name = "MS", default_value_t = 600_000)]
    wait_ms: u64,
}

/// Starts a login, prints the URL at which the user logs in, and waits for the login.
pub async fn run(client: &Client, args: LoginArgs, output: Output) -> Result<ExitCode, CliError> {
    let name = args.name;
    let state_path = ["servers", name.as_str(), "oauth"];
    let before = client.get(&state_path, &[]).await?;
    let grant = if args.client_credentials {
        LoginGrant::ClientCredentials
    } else {
        LoginGrant::AuthorizationCode
    };
    let request = ServerLogin {
        grant,
        origin: client.base().to_string(),
        client_id: args.client_id,
        client_secret: args.client_secret.map(ClearText::from),
        omit_resource: args.no_resource,
        assume_pkce: args.assume_pkce,
        register: args.register,
        scopes: args.scopes,
    };
    let started = client
        .post(&["servers", &name, "oauth", "start"], &request)
        .await?;
    let Some(url) = started["url"].as_str() else {
        output.show(started, |_: Value| format!("{name}: logged in"))?;
        return Ok(ExitCode::SUCCESS);
    };
    output.note(&format!("to log in to {name}, open:\n  {url}\nwaiting …"));
    let deadline = Instant::now() + Duration::from_millis(args.wait_ms);
    while Instant::now() < deadline {
        let state = client.get(&state_path, &[]).await?;
        if state != before {
            output.show(state, |_: Value| format!("{name}: logged in"))?;
            return Ok(ExitCode::SUCCESS);
        }
        tokio::time::sleep(LOGIN_POLL).await;
    }
    Err(CliError::Failed(format!(
        "the login to {name} timed out after {} ms; run the command again, or allow more time with --wait-ms",
        args.wait_ms
    )))
}
