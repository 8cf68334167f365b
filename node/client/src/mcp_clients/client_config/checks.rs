//! What `troupe client add` asks the node before it writes an entry.

use troupe_protocol::{access::Role, api::Me, error::Code};

use crate::Target;
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

/// Refuses an administrator's key, and one whose role is unknown: an agent must not administer the cluster.
pub async fn check_key(target: &Target, is_logged_in: bool) -> Result<(), CliError> {
    let asked = async { Client::find(target)?.get(&["me"], &[]).await };
    let me = match asked.await {
        Err(CliError::NoNode(reason)) => {
            return Err(CliError::NoNode(format!(
                "the client was not connected, because only a running node can check its key: {reason}"
            )));
        }
        answer => answer?,
    };
    let me: Me = serde_json::from_value(me).map_err(|error| CliError::unknown_format(&error))?;
    if me.role == Role::Admin {
        return Err(refuse_key(
            "an administrator's key (--key or TROUPE_KEY)",
            is_logged_in,
        ));
    }
    Ok(())
}

/// The refusal of a key, with the ways to one that the client may have.
pub fn refuse_key(key: &str, is_logged_in: bool) -> CliError {
    let logout = if is_logged_in {
        ". To connect the client to the node on this machine instead, run `troupe logout`, and leave out --key"
    } else {
        ""
    };
    CliError::Usage(format!(
        "a client does not get {key}; create one for it with `troupe key add NAME --mine`, and pass that with --key{logout}"
    ))
}

/// Checks that the node has the server. Without a running node or a key, nothing is checked.
pub async fn check_server(target: &Target, name: &str, output: Output) -> Result<(), CliError> {
    let asked = async { Client::find(target)?.get(&["servers", name], &[]).await };
    match asked.await {
        Ok(_) => Ok(()),
        Err(CliError::NoNode(reason) | CliError::NoKey(reason)) => {
            output.note(&format!("note: --server was not checked ({reason})"));
            Ok(())
        }
        Err(error) => Err(error.with_detail(
            Code::ServerNotFound,
            format!("server {name} is not registered; `troupe server list` shows the names"),
        )),
    }
}
