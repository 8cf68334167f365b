//! `troupe document collection`

use clap::Args;
use serde_json::Value;
use troupe_protocol::document::{Collection, CollectionList, CollectionPatch};

use super::words::owner;
use crate::client::Client;
use crate::error::CliError;
use crate::output::ago;
use crate::output::counted;
use crate::output::{Output, Table};

#[derive(Debug, Args)]
pub struct CollectionArgs {
    /// Name of the collection [default: list all collections].
    name: Option<String>,
    /// Let everyone read the documents in the collection.
    #[arg(long, requires = "name", conflicts_with = "unshare")]
    share: bool,
    /// Undo --share. Other readers and writers keep their rights.
    #[arg(long, requires = "name")]
    unshare: bool,
    /// Let WHO read the documents; can be repeated.
    #[arg(long, requires = "name", value_name = "WHO")]
    reader: Vec<String>,
    /// Let WHO read, add, replace and remove documents; can be repeated.
    #[arg(long, requires = "name", value_name = "WHO")]
    writer: Vec<String>,
    /// Take the right of WHO away; can be repeated.
    #[arg(long, requires = "name", value_name = "WHO")]
    withdraw: Vec<String>,
    /// Become the owner of the collection of a removed user (administrators only; recorded in the audit log).
    #[arg(long, requires = "name", conflicts_with = "remove")]
    take_over: bool,
    /// Remove the collection, which must be empty.
    #[arg(long, requires = "name", conflicts_with_all = ["share", "unshare", "reader", "writer", "withdraw"])]
    remove: bool,
    /// With --remove: remove the documents of the collection, too.
    #[arg(long, requires = "remove", conflicts_with_all = ["share", "unshare", "reader", "writer", "withdraw"])]
    with_documents: bool,
}

pub(super) async fn run(client: &Client, args: CollectionArgs, output: Output) -> Result<(), CliError> {
    let patch = CollectionPatch {
        shared: (args.share || args.unshare).then_some(args.share),
        add_readers: args.reader,
        add_writers: args.writer,
        remove: args.withdraw,
        take_over: args.take_over,
    };
    match args.name {
        Some(name) if args.remove => {
            let query = [("with_documents", args.with_documents.to_string())];
            let answer = client.delete_with(&["collections", &name], &query).await?;
            output.show(answer, |_: Value| format!("removed {name}"))
        }
        Some(name) if patch != CollectionPatch::default() => {
            let changed = client.patch(&["collections", &name], &patch).await?;
            output.show(changed, |collection: Collection| {
                describe_rights(&collection, &patch)
            })
        }
        name => output.show(
            list_with(client, name.as_deref()).await?,
            |mut list: CollectionList| {
                list.collections
                    .retain(|known| name.as_ref().is_none_or(|name| known.name.as_str() == name));
                let mut text = describe_collections(&list);
                for collection in &list.collections {
                    text += &describe_state(collection, name.is_some());
                }
                text
            },
        ),
    }
}

/// The caller's collections, which must have the one with this name.
async fn list_with(client: &Client, name: Option<&str>) -> Result<serde_json::Value, CliError> {
    let list = client.get(&["collections"], &[]).await?;
    let mut collections = list["collections"].as_array().into_iter().flatten();
    match name {
        Some(name) if !collections.any(|known| known["name"] == name) => Err(CliError::Failed(format!(
            "there is no collection named {name} that you may read; `troupe document collection` lists yours"
        ))),
        _ => Ok(list),
    }
}

fn describe_rights(collection: &Collection, patch: &CollectionPatch) -> String {
    let name = &collection.name;
    let mut lines = Vec::new();
    if patch.take_over {
        lines.push(format!("You now own {name}."));
    }
    if collection.shared {
        // A withdrawal does not keep anyone from a collection that everyone reads.
        let when = if patch.remove.is_empty() { "now" } else { "still" };
        lines.push(format!("Everyone can {when} read the documents in {name}."));
    }
    for (right, callers) in [("Readers", &collection.readers), ("Writers", &collection.writers)] {
        let is_said = right == "Readers" && *callers == ["everyone"];
        if !callers.is_empty() && !is_said {
            lines.push(format!("{right} of {name}: {}", callers.join(", ")));
        }
    }
    if lines.is_empty() {
        let owner = owner(collection.user.as_ref(), &collection.owner);
        return format!("{name} is private again. Its owner is {owner}.");
    }
    lines.join("\n")
}

pub(super) fn describe_collections(list: &CollectionList) -> String {
    let mut table = Table::new(&["name", "owner", "documents", "readable by", "writable by"]);
    for collection in &list.collections {
        // Only those who manage a collection see the rights of others.
        let known = if collection.may_manage { "owner" } else { "you" };
        let named = |callers: &[String], otherwise: &str| match callers {
            [] => otherwise.to_owned(),
            callers => callers.join(", "),
        };
        let readers = [collection.readers.as_slice(), collection.writers.as_slice()].concat();
        table.whole_row([
            collection.name.to_string(),
            owner(collection.user.as_ref(), &collection.owner),
            collection.documents.to_string(),
            named(&readers, if collection.shared { "everyone" } else { known }),
            named(
                &collection.writers,
                if collection.may_write { known } else { "-" },
            ),
        ]);
    }
    table.or("no collections; create one with `troupe document add FILE --collection NAME`")
}

/// What the table does not show: a missing owner, and how fresh the collection is.
fn describe_state(collection: &Collection, lists_failures: bool) -> String {
    let name = &collection.name;
    let mut lines = Vec::new();
    if collection.is_orphaned {
        lines.push(format!(
            "The owner of {name} was removed. An administrator can use --take-over or --remove."
        ));
    }
    if let Some(sync) = &collection.sync {
        let report = &sync.report;
        let source = if report.source.is_empty() {
            "a folder"
        } else {
            &report.source
        };
        lines.push(format!(
            "{name} mirrors {source}. Last complete sync: {}.",
            sync.completed_at.map_or_else(|| "never".to_owned(), ago)
        ));
        if !report.exclude.is_empty() {
            lines.push(format!("  It leaves out {}", report.exclude.join(", ")));
        }
        let reported = ago(sync.reported_at);
        if sync.is_silent {
            lines.push(format!(
                "  The folder is no longer watched; the sync last reported {reported}."
            ));
        }
        if report.is_unfinished {
            lines.push(format!("  A sync was at work {reported}, and has not finished."));
        }
        lines.extend(
            report
                .error
                .iter()
                .map(|error| format!("  The sync failed {reported}: {error}")),
        );
        if report.failed > 0 {
            lines.push(format!(
                "  The sync could not mirror {} {reported}.",
                counted(report.failed as u64, "file")
            ));
        }
        if lists_failures {
            lines.extend(
                report
                    .failures
                    .iter()
                    .map(|failure| format!("  - {}: {}", failure.file, failure.error)),
            );
        }
    }
    let mut text = String::new();
    for line in lines {
        text.extend(["\n", &line.replace(char::is_control, " ")]);
    }
    text
}
