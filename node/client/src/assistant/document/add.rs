//! `troupe document add`

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Args;
use serde_json::json;
use troupe_protocol::document::{CollectionName, Document, DocumentStatus};

use super::folder::{Folder, composed};
use super::upload::{self, fails_for_all};
use super::words::{in_words, label};
use crate::assistant::offer::{self, Work};
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

#[derive(Debug, Args)]
pub struct AddArgs {
    /// Files or folders to add.
    #[arg(required = true)]
    files: Vec<PathBuf>,
    /// Collection for the files, created if it does not exist [default: your private documents].
    #[arg(long, short, value_name = "NAME")]
    collection: Option<String>,
    /// Encoding of text files, such as utf-8, windows-1252 or cp850 [default: a guess].
    #[arg(long, value_name = "NAME")]
    encoding: Option<String>,
    /// Return after the upload, without waiting until the files can be searched.
    #[arg(long)]
    no_wait: bool,
    /// Replace the documents with the same name in the collection. One with a path becomes an earlier version; others are removed.
    #[arg(long)]
    replace: bool,
}

/// Files that were not added, with the reason.
type Failures = Vec<(PathBuf, String)>;

/// Adds files. If one fails, the others are still added.
pub(super) async fn run(client: &Client, args: &AddArgs, output: Output) -> Result<ExitCode, CliError> {
    let has_folders = args.files.iter().any(|file| file.is_dir());
    let collection = args.collection.as_deref().unwrap_or(CollectionName::PERSONAL);
    let known = match super::list(client, Some(collection)).await {
        Err(error) if args.replace || has_folders => return Err(error),
        // The upload reports the error.
        listed => listed.unwrap_or_default(),
    };
    let (mut added, mut failures) = (Vec::<Document>::new(), Failures::new());
    for (file, path) in files_of(args, &known, &mut failures, output) {
        if path.is_some() && added.iter().any(|document| document.path == path) {
            failures.push((file, "another of the files has the same path".to_owned()));
            continue;
        }
        let options = [
            ("collection", &args.collection),
            ("encoding", &args.encoding),
            ("path", &path),
        ]
        .into_iter();
        let options: Vec<_> = options
            .filter_map(|(name, value)| Some((name, value.clone()?)))
            .collect();
        match upload::add(client, &file, &options).await {
            Ok(document) => added.push(document),
            Err(error) if (args.files.len() == 1 && !has_folders) || fails_for_all(&error) => {
                return Err(error);
            }
            Err(error) => failures.push((file, error.to_string())),
        }
    }
    if !args.no_wait {
        for document in &mut added {
            *document = upload::read(client, document.id, output).await?;
        }
    }
    settle_names(client, &known, &added, args.replace, output).await?;
    let is_unreadable = |document: &Document| document.status == DocumentStatus::Failed;
    let has_failed = !failures.is_empty() || added.iter().any(is_unreadable);
    let mut answer = json!({ "documents": added });
    if !failures.is_empty() {
        let listed = failures
            .iter()
            .map(|(file, error)| json!({ "file": file.to_string_lossy(), "error": error }));
        answer["failures"] = listed.collect();
    }
    if output.json || !added.is_empty() {
        output.show(answer, in_words)?;
    }
    added
        .iter()
        .for_each(|document| upload::print_notes(document, output));
    for (file, error) in failures {
        output.note(&format!("cannot add {} ({error})", file.display()));
    }
    if added.iter().any(upload::has_unread_images) {
        offer::note(client, Work::Images, output).await;
    }
    Ok(ExitCode::from(u8::from(has_failed)))
}

/// The files to upload, each with its path in the collection if it gets one.
fn files_of(
    args: &AddArgs,
    known: &[Document],
    failures: &mut Failures,
    output: Output,
) -> Vec<(PathBuf, Option<String>)> {
    let mut files = Vec::new();
    for given in &args.files {
        if !given.is_dir() {
            let name = given.file_name().filter(|_| args.replace);
            files.push((given.clone(), name.map(|name| composed(&name.to_string_lossy()))));
            continue;
        }
        for (path, file) in read_folder(given, failures, output).files {
            let former = known
                .iter()
                .find(|document| document.path.as_ref() == Some(&path));
            let differs = |former: &Document| file.checksum().ok().as_ref() != Some(&former.sha256);
            if !args.replace && former.is_some_and(differs) {
                let reason = format!("the document {path} exists already; to replace it, add --replace");
                failures.push((file.location, reason));
            } else {
                files.push((file.location, Some(path)));
            }
        }
    }
    files
}

/// Lists a folder, and reports what it leaves out.
fn read_folder(root: &Path, failures: &mut Failures, output: Output) -> Folder {
    let folder = Folder::read(root).unwrap_or_else(|error| {
        failures.push((root.to_owned(), error.to_string()));
        Folder::default()
    });
    for (path, reason) in &folder.skipped {
        output.note(&format!("skipped {} ({reason})", root.join(path).display()));
    }
    for (path, reason) in &folder.failures {
        failures.push((root.join(path), reason.clone()));
    }
    folder
}

/// Removes or mentions the earlier documents that have the name of an added one.
async fn settle_names(
    client: &Client,
    known: &[Document],
    added: &[Document],
    replace: bool,
    output: Output,
) -> Result<(), CliError> {
    let by_name: BTreeMap<_, _> = added
        .iter()
        .map(|document| (composed(label(document)), document))
        .collect();
    for former in known {
        let name = composed(label(former));
        let Some(namesake) = by_name.get(&name) else {
            continue;
        };
        let is_earlier_version = former.path.is_some() && former.path == namesake.path;
        if is_earlier_version || added.iter().any(|document| document.id == former.id) {
            continue;
        }
        let id = former.id.to_string();
        if !replace {
            output.note(&format!(
                "{name} exists already as {id}, and answers use both. To keep only the new file, repeat the command with --replace."
            ));
        } else if namesake.status != DocumentStatus::Failed {
            client.delete(&["documents", &id]).await?;
            output.note(&format!("removed the other {name} ({id})"));
        }
    }
    Ok(())
}
