//! `troupe user erase` and `troupe user download`

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use http::HeaderMap;
use serde_json::{Value, json};
use troupe_protocol::access::ErasedUser;
use troupe_protocol::text::counted;

use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;
use crate::prompt::{ask_yes, has_terminal};

const ERASE_TIMEOUT: Duration = Duration::from_secs(3_600);
/// What an erasure does not reach.
const STAYS: &str = "\
These stay:
- the names of the user's keys and error messages in the console's history, for a week, and the counts of limits
- the key name in the record of a call that waited for approval during the removal
- names in other people's audit entries and approvals, in events, and as the author of rules and other settings
- audit entries that release 0.3 has written, and the chats of restricted keys that it has revoked
- what servers have stored or logged outside the user's private home folders
- all data in earlier backups, and in exported audit entries and call records
The data leaves the disks at the next compaction; to clear them now, run `troupe node compact`.";

pub(super) async fn erase(
    client: &Client,
    name: &str,
    yes: bool,
    output: Output,
) -> Result<ExitCode, CliError> {
    if !yes && !has_terminal() {
        let reason = "an erasure cannot be undone; to confirm it without a terminal, add --yes";
        return Err(CliError::Usage(reason.to_owned()));
    }
    if !yes {
        ask_yes(&format!(
            "Erase {name} with all chats, documents, accounts and private home folders? This cannot be undone."
        ))?;
    }
    let answer = client
        .post_within(&["users", name, "erasure"], &json!({}), ERASE_TIMEOUT)
        .await?;
    let is_finished = answer["unfinished_nodes"].as_array().is_some_and(Vec::is_empty);
    output.show(answer, |erased: ErasedUser| describe(name, &erased))?;
    Ok(if is_finished {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

fn describe(name: &str, erased: &ErasedUser) -> String {
    let removed = [
        counted(erased.chats, "chat"),
        counted(erased.documents, "document"),
        counted(erased.accounts, "account"),
        counted(erased.kept_results, "kept result"),
    ];
    let mut lines = vec![
        format!(
            "erased {name}: {}, and all keys, requests for approval and private home folders",
            removed.join(", ")
        ),
        format!(
            "Audit entries and call records stay under the pseudonym {}, without arguments.",
            erased.pseudonym
        ),
        STAYS.to_owned(),
    ];
    for rule in &erased.changed_rules {
        lines.push(format!("The access rule {rule}."));
    }
    for name in &erased.kept_collections {
        lines.push(format!(
            "The collection {name} stays, because other people use it. What the user added to it stays under the pseudonym; see \
             `troupe document list --all --collection {name}`."
        ));
    }
    for node in &erased.unfinished_nodes {
        lines.push(format!(
            "Not finished: node {node} still has call records, audit entries or home folders of the user. It erases them by itself \
             when it can; see `troupe node list` and its log."
        ));
    }
    lines.join("\n")
}

pub(super) async fn download(client: &Client, file: &Path, output: Output) -> Result<(), CliError> {
    if file.exists() {
        return Err(CliError::Usage(format!(
            "{} exists; choose another path",
            file.display()
        )));
    }
    let size_bytes = client
        .download(&["me", "data"], &[], HeaderMap::new(), file)
        .await?;
    let saved = json!({ "file": file.to_string_lossy(), "size_bytes": size_bytes });
    output.show(saved, |_: Value| format!("saved {}", file.display()))
}
