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
        return Err(refuse_admin_key(is_logged_in));
    }
    Ok(())
}

fn refuse_admin_key(is_logged_in: bool) -> CliError {
    let remedy = if is_logged_in {
        "leave it out, and the client gets a key of its own"
    } else {
        "create one for it with `troupe key add NAME --mine`, and pass that with --key"
    };
    CliError::Usage(format!(
        "a client does not get an administrator's key (--key or TROUPE_KEY); {remedy}"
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
