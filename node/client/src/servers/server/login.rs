//! `troupe server login`

use std::{collections::BTreeMap, process::ExitCode, time::Duration};

use clap::Args;
use serde_json::Value;
use tokio::time::Instant;
use troupe_protocol::{
    address::is_on_this_machine,
    server::ClearText,
    time::Timestamp,
    upstream::{LoginGrant, ServerLogin, ServerLoginState},
};
use url::Url;

use super::{headings, key_value};
use crate::client::Client;
use crate::duration::milliseconds;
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
    #[arg(long, help_heading = headings::AUTHORIZATION_SERVER)]
    no_resource: bool,
    /// Log in although the authorization server does not announce PKCE. Use this option only if its documentation says
    /// that it supports PKCE with S256.
    #[arg(long, help_heading = headings::AUTHORIZATION_SERVER)]
    assume_pkce: bool,
    /// Register Troupe as a client, instead of using its client ID metadata document. Use this option if the
    /// authorization server cannot reach Troupe's public address.
    #[arg(long, conflicts_with = "client_id", help_heading = headings::AUTHORIZATION_SERVER)]
    register: bool,
    /// Further parameter of the authorization request, such as audience=api; can be repeated. Personal accounts at the
    /// server get it too, except login_hint and id_token_hint. Google gets access_type=offline and prompt=consent by
    /// default.
    #[arg(long = "parameter", value_name = "NAME=VALUE", value_parser = key_value, conflicts_with = "client_credentials", help_heading = headings::AUTHORIZATION_SERVER)]
    parameters: Vec<(String, String)>,
    /// Use localhost instead of 127.0.0.1 in the redirect URI, as Slack and Salesforce require.
    #[arg(long, conflicts_with = "client_credentials", help_heading = headings::AUTHORIZATION_SERVER)]
    localhost: bool,
    /// OAuth scope to request; can be repeated [default: chosen by the server].
    #[arg(long = "scope", value_name = "SCOPE")]
    scopes: Vec<String>,
    /// Maximum time to wait for the login, such as 30s.
    #[arg(long, visible_alias = "wait", value_name = "DURATION", value_parser = milliseconds::<u64>, default_value_t = 600_000)]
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
    let mut parameters = BTreeMap::new();
    for (parameter, value) in args.parameters {
        if parameters.insert(parameter.clone(), value).is_some() {
            return Err(CliError::Usage(format!(
                "--parameter {parameter} is given twice; keep one value"
            )));
        }
    }
    let request = ServerLogin {
        grant,
        origin: origin(client, args.localhost)?.into(),
        client_id: args.client_id,
        client_secret: args.client_secret.map(ClearText::from),
        omit_resource: args.no_resource,
        assume_pkce: args.assume_pkce,
        register: args.register,
        scopes: args.scopes,
        parameters,
    };
    let started = client
        .post(&["servers", &name, "oauth", "start"], &request)
        .await?;
    let Some(url) = started["url"].as_str() else {
        output.show(started, |_: Value| format!("{name}: logged in"))?;
        return Ok(ExitCode::SUCCESS);
    };
    if let Some(redirect_uri) = redirect_uri_in(url) {
        if args.localhost && redirect_uri.host_str() != Some("localhost") {
            return Err(CliError::Usage(format!(
                "the setting edge.public_url makes the redirect URI {redirect_uri}; register that URI at the \
                 authorization server, and leave out --localhost"
            )));
        }
        output.note(&format!("redirect URI: {redirect_uri}"));
    }
    output.note(&format!("to log in to {name}, open:\n  {url}\nwaiting …"));
    let deadline = Instant::now() + Duration::from_millis(args.wait_ms);
    while Instant::now() < deadline {
        let state = client.get(&state_path, &[]).await?;
        if state != before {
            output.show(state, |state: ServerLoginState| {
                format!(
                    "{name}: logged in{}",
                    renewal_warning(state.cannot_renew, state.ends_at)
                )
            })?;
            return Ok(ExitCode::SUCCESS);
        }
        tokio::time::sleep(LOGIN_POLL).await;
    }
    Err(CliError::Failed(format!(
        "the login to {name} timed out after {} ms; run the command again, or allow more time with --wait-ms",
        args.wait_ms
    )))
}

/// The URL of the node for the browser.
pub(in crate::servers) fn origin(client: &Client, is_localhost: bool) -> Result<Url, CliError> {
    let mut origin = client.base().clone();
    if is_localhost && (!is_on_this_machine(&origin) || origin.set_host(Some("localhost")).is_err()) {
        return Err(CliError::Usage(format!(
            "--localhost requires a node on this machine, but the node is at {origin}; leave out the option"
        )));
    }
    Ok(origin)
}

fn redirect_uri_in(login_url: &str) -> Option<Url> {
    let url = Url::parse(login_url).ok()?;
    let (_, redirect_uri) = url.query_pairs().find(|(name, _)| name == "redirect_uri")?;
    Url::parse(&redirect_uri).ok()
}

/// A further line for a login that cannot be renewed; otherwise empty.
pub(in crate::servers) fn renewal_warning(cannot_renew: bool, ends_at: Option<Timestamp>) -> String {
    if !cannot_renew {
        return String::new();
    }
    let end = match ends_at {
        Some(ends_at) => format!("It ends at {:.0}; then log in again", ends_at.as_jiff()),
        None => "Its end is not known".to_owned(),
    };
    format!("\nThe login cannot be renewed, because the authorization server issued no refresh token. {end}.")
}
