//! `troupe login` and `troupe logout`: a remembered node and key, for commands that name neither a node nor a data folder. `browser` gets the key with single sign-on.

mod browser;

use std::io::ErrorKind;
use std::path::PathBuf;
use std::process::ExitCode;
use std::{env, fs};

use clap::Args;
use reqwest::Url;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use troupe_protocol::api::Me;
use troupe_protocol::error::Code;

use crate::client::{Client, data_folder, node_of};
use crate::error::CliError;
use crate::output::Output;
use crate::servers::secret::read_value;
use crate::target::Target;
use crate::text_file::{FileAccess, TextFile};

#[derive(Debug, Args)]
pub struct LoginArgs {
    /// URL of the node, such as https://troupe.example.org.
    url: String,
}

#[derive(Serialize, Deserialize)]
struct SavedLogin {
    node: String,
    key: String,
}

fn path() -> Option<PathBuf> {
    Some(troupe_machine::login_folder()?.join("login.json"))
}

pub async fn log_in(target: &Target, args: LoginArgs, output: Output) -> Result<ExitCode, CliError> {
    let path =
        path().ok_or_else(|| CliError::Usage("set HOME, so that the login can be saved".to_owned()))?;
    let url = Url::parse(&args.url).ok().filter(Url::has_host).ok_or_else(|| {
        CliError::Usage(format!(
            "invalid address {}; use a URL such as https://troupe.example.org",
            args.url
        ))
    })?;
    let node = Target {
        node: Some(args.url.clone()),
        data: None,
        ..target.clone()
    };
    let key = match &target.key {
        Some(key) => key.clone(),
        None if browser::is_offered(&node).await => browser::sign_in(&node, output).await?,
        None => read_value("the API key")?.trim().to_owned(),
    };
    let login = SavedLogin { node: args.url, key };
    let client = Client::find(&Target {
        node: Some(login.node.clone()),
        key: Some(login.key.clone()),
        ..target.clone()
    })?;
    let me = client
        .get(&["me"], &[])
        .await
        .map_err(|error| login_error(&url, error))?;
    // Other web services answer every address with JSON, too.
    let me: Me = serde_json::from_value(me)
        .map_err(|_| CliError::Failed(format!("{url} is not a Troupe node; the login was not saved")))?;
    TextFile::read(&path)?.replace(&json!(login).to_string(), FileAccess::Owner)?;
    for variable in ["TROUPE_DATA", "TROUPE_NODE"] {
        if env::var_os(variable).is_some() {
            output.note(&format!(
                "warning: commands ignore the login while {variable} is set"
            ));
        }
    }
    let answer = json!({ "node": login.node, "name": me.name, "role": me.role });
    output.show(answer, |_: Value| {
        format!(
            "Commands now use {} with the key {:?}, which is saved in {}.",
            login.node,
            me.name,
            path.display()
        )
    })?;
    Ok(ExitCode::SUCCESS)
}

/// People often have the address that their MCP client uses. It is not corrected, because a proxy may serve a node below a path.
fn login_error(url: &Url, error: CliError) -> CliError {
    let origin = url.origin().ascii_serialization();
    match error {
        CliError::NoNode(_) => error,
        _ if error.has_code(Code::Unauthenticated) => error.with_detail(
            Code::Unauthenticated,
            format!("the node at {origin} does not accept this key; an administrator creates one with `troupe key add NAME`"),
        ),
        CliError::Problem(ref problem) if problem.status != 404 => error,
        _ if url.path() != "/" => CliError::Failed(format!(
            "cannot log in at {url}; use the node's address, such as {origin} ({error})"
        )),
        _ => error,
    }
}

/// Whether a node runs on this machine, and has another address than the login.
fn hides_local_node(target: &Target, login: &SavedLogin) -> bool {
    let local = data_folder(target).and_then(|folder| node_of(&folder));
    local.is_ok_and(|local| Url::parse(&local.url) != Url::parse(&login.node))
}

pub fn log_out(output: Output) -> Result<ExitCode, CliError> {
    let outcome = if path().is_some_and(|path| path.exists()) {
        "Logged out. The key stays valid until you revoke it."
    } else {
        "You were not logged in."
    };
    if let Some(path) = path()
        && let Err(error) = fs::remove_file(&path)
        && error.kind() != ErrorKind::NotFound
    {
        return Err(CliError::Failed(format!(
            "cannot delete {}: {error}",
            path.display()
        )));
    }
    output.show(json!({ "node": null }), |_: Value| {
        format!("{outcome} Commands use the node on this machine.")
    })?;
    Ok(ExitCode::SUCCESS)
}

fn saved() -> Result<Option<SavedLogin>, CliError> {
    let Some(path) = path().filter(|path| path.exists()) else {
        return Ok(None);
    };
    let login = serde_json::from_str(TextFile::read(&path)?.text()).map_err(|_| {
        CliError::Failed(format!(
            "{} is damaged; run `troupe login` or `troupe logout`",
            path.display()
        ))
    })?;
    Ok(Some(login))
}

/// The remembered key, if the target is the remembered node.
pub(crate) fn saved_key_for(target: &Target) -> Option<String> {
    let login = saved().ok()??;
    (target.node.as_ref() == Some(&login.node)).then_some(login.key)
}

/// The target with the remembered node, unless it names one itself. The remembered key goes to no other node.
pub fn with_saved(target: &Target, output: Output) -> Result<Target, CliError> {
    let mut target = target.clone();
    if target.node.is_some() || target.data.is_some() {
        return Ok(target);
    }
    let Some(login) = saved()? else {
        return Ok(target);
    };
    if hides_local_node(&target, &login) {
        output.note(&format!("using the login at {}; see `troupe logout`", login.node));
    }
    target.node = Some(login.node);
    target.key.get_or_insert(login.key);
    Ok(target)
}
