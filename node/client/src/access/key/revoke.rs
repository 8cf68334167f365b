//! `troupe key revoke`

use clap::Args;
use http::Method;
use serde_json::Value;
use troupe_protocol::{
    access::{KeptKeyReason, KeyInfo, KeyRevocation, NewKeyRevocation},
    error::Code,
    time::Timestamp,
};

use super::{all_keys, find};
use crate::change::ChangeArgs;
use crate::client::Client;
use crate::cluster::call::moment;
use crate::error::CliError;
use crate::output::{Output, Table, or_dash};
use crate::prompt::{ask_yes, has_terminal};

#[derive(Debug, Args)]
pub struct RevokeArgs {
    /// Name or ID of the key; see `troupe key list`. With --descendants also the ID of a revoked key, or user:NAME for what a
    /// user has created for others.
    #[arg(id = "which", value_name = "KEY")]
    key: String,
    /// Revoke all keys and connected clients that were created with this key or with one of those, also those of other users
    /// and programs. Lists them and asks first.
    ///
    /// The key that runs the command stays, and so does the last administrator key. A key from before release 0.6 records only
    /// the name of its creator, so it is listed and stays.
    #[arg(long)]
    descendants: bool,
    /// Revoke only the descendants that were created since this time (2026-12-01T00:00:00Z) or within this period (such as 2d).
    #[arg(long, value_name = "TIME", value_parser = moment, requires = "descendants")]
    since: Option<Timestamp>,
    /// Leave the keys that were created with this key valid, because it has not leaked.
    #[arg(long, conflicts_with = "descendants")]
    keep_descendants: bool,
    /// Do not ask before other keys are revoked. Without it and without a terminal, --descendants only lists.
    #[arg(long, short = 'y')]
    yes: bool,
    /// Show the consequences, and change nothing.
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(client: &Client, args: RevokeArgs, output: Output) -> Result<(), CliError> {
    let key = &args.key;
    let unknown = format!("no key has the name or ID {key:?}; see `troupe key list`");
    let id = find(&all_keys(client).await?, key)?;
    if !args.descendants {
        let change = ChangeArgs {
            dry_run: args.dry_run,
            yes: args.yes,
        };
        let path = ["keys", id.as_str()];
        if !client
            .change(Method::DELETE, &path)
            .previewed(change, output)
            .is_confirmed(&Value::Null)
            .await?
        {
            return Ok(());
        }
        let is_decided =
            args.keep_descendants || args.yes || confirm_own_descendants(client, &id, output).await?;
        let choice = is_decided.then(|| ("keep_descendants", args.keep_descendants.to_string()));
        let answer = client.delete_with(&["keys", &id], choice.as_slice()).await;
        let answer = answer.map_err(|error| error.with_detail(Code::KeyNotFound, unknown))?;
        return output.show(answer, |_: Value| format!("revoked {key}"));
    }
    let mut request = NewKeyRevocation {
        since: args.since,
        dry_run: true,
        ..NewKeyRevocation::default()
    };
    match (key.strip_prefix("user:"), id.parse()) {
        (Some(user), _) => request.user = Some(user.to_owned()),
        (None, Ok(id)) => request.key = Some(id),
        (None, Err(_)) => {
            return Err(CliError::Failed(format!(
                "{unknown}. For a revoked key, use the ID that its revocation printed"
            )));
        }
    }
    if !args.yes || args.dry_run {
        let plan = send(client, &request).await?;
        let is_empty = plan["revoked"].as_array().is_some_and(Vec::is_empty);
        output.show(plan, |plan| describe(plan, "to revoke"))?;
        if is_empty || args.dry_run {
            return Ok(());
        }
        if !has_terminal() {
            return Err(CliError::Usage(
                "nothing was revoked; to confirm without a terminal, add --yes".to_owned(),
            ));
        }
        ask_yes("Revoke these keys?")?;
    }
    request.dry_run = false;
    let revocation = send(client, &request).await?;
    let has_administrator = revocation["revoked"]
        .as_array()
        .into_iter()
        .flatten()
        .any(|key| key["role"] == "admin");
    output.show(revocation, |revocation| describe(revocation, "revoked"))?;
    if has_administrator {
        output.note(
            "an administrator's key can also rotate other keys, invite users and change servers, and that stays; after a theft, \
             read `troupe audit --principal NAME` for each of these keys",
        );
    }
    Ok(())
}

/// Shows a person at a terminal which keys end with this one. Returns whether the person has agreed to that.
async fn confirm_own_descendants(client: &Client, id: &str, output: Output) -> Result<bool, CliError> {
    if !has_terminal() {
        return Ok(false);
    }
    let Ok(id) = id.parse() else {
        return Ok(false);
    };
    let request = NewKeyRevocation {
        key: Some(id),
        dry_run: true,
        ..NewKeyRevocation::default()
    };
    // A restricted key gets no preview, and the revocation reports every other fault itself.
    let Ok(plan) = send(client, &request).await else {
        return Ok(false);
    };
    let plan: KeyRevocation =
        serde_json::from_value(plan).map_err(|error| CliError::unknown_format(&error))?;
    if plan.own.is_empty() {
        return Ok(false);
    }
    let ending = KeyRevocation {
        revoked: plan.own,
        ..KeyRevocation::default()
    };
    output.note(&format!(
        "These were created with the key, and end with it; --keep-descendants leaves them.\n{}",
        describe(ending, "to revoke")
    ));
    ask_yes("Revoke the key and these?")?;
    Ok(true)
}

async fn send(client: &Client, request: &NewKeyRevocation) -> Result<Value, CliError> {
    let unknown = "no user has this name; see `troupe user list`. For a removed user, write user:ID with the ID that the removal printed";
    let answer = client.post(&["key-revocations"], request).await;
    answer.map_err(|error| error.with_detail(Code::UserNotFound, unknown.to_owned()))
}

fn describe(revocation: KeyRevocation, outcome_of_revoked: &str) -> String {
    let mut table = Table::new(&["key", "role", "user", "created", "created by", "outcome"]);
    let mut add = |key: KeyInfo, outcome: &str| {
        let created = key.created_at.to_string();
        table.whole_row([
            key.name,
            key.role.to_string(),
            or_dash(key.user),
            created,
            key.created_by,
            outcome.to_owned(),
        ]);
    };
    for key in revocation.revoked {
        add(key, outcome_of_revoked);
    }
    for kept in revocation.kept {
        let outcome = match kept.reason {
            KeptKeyReason::Guessed => {
                "stays: only the name of its creator fits; check it, and revoke it by its name"
            }
            KeptKeyReason::Earlier => "stays: created before --since",
            KeptKeyReason::InUse => "stays: it runs this command",
            KeptKeyReason::LastAdministrator => {
                "stays: the last administrator key; run `troupe key rotate` with --overlap 0s for it"
            }
        };
        add(kept.key, outcome);
    }
    table.or("no valid key descends from it")
}
