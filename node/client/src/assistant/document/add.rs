//! `troupe document add`

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Args;
use serde_json::json;
use troupe_protocol::document::{CollectionName, Document, DocumentStatus};

use super::comparison::ChecksumCache;
use super::comparison::by_path;
use super::filter::FileFilter;
use super::folder::{LocalFolder, composed};
use super::progress::ProgressNotes;
use super::upload::{self, fails_for_all};
use super::words::{describe, label, owner};
use crate::assistant::offer::{self, ModelWork};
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
    /// Replace the document of the same name. One with a path becomes an earlier version; one without is removed if it is yours.
    #[arg(long, conflicts_with = "no_wait")]
    replace: bool,
}

/// Files that were not added, with the reason.
type Failures = Vec<(PathBuf, String)>;

/// Adds files. If one fails, the others are still added.
pub(super) async fn run(client: &Client, args: &AddArgs, output: Output) -> Result<ExitCode, CliError> {
    let has_folders = args.files.iter().any(|file| file.is_dir());
    let collection = args.collection.as_deref().unwrap_or(CollectionName::PERSONAL);
    let known = match super::list(client, collection).await {
        Err(error) if args.replace || has_folders => return Err(error),
        // The upload reports the error.
        listed => listed.unwrap_or_default(),
    };
    let mut added = Vec::<Document>::new();
    let mut failures = Failures::new();
    // Not the names of the documents: for known bytes, the node returns the document that has them.
    let mut names = Vec::new();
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
            Ok(document) => {
                added.push(document);
                names.push(path.unwrap_or_else(|| name_of(&file)));
            }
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
    for (name, former, new) in namesakes(&known, &names, &added) {
        let id = former.id;
        if !args.replace {
            output.note(&format!(
                "{name} exists already as {id}, and answers use both. To keep only the new file, repeat the command with --replace."
            ));
        } else if let Err(reason) = remove_former(client, former, new).await {
            failures.push((
                name.into(),
                format!("the other document of this name, {id}, stays: {reason}"),
            ));
        } else {
            output.note(&format!("removed the other {name} ({id})"));
        }
    }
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
        output.show(answer, describe)?;
    }
    added
        .iter()
        .for_each(|document| upload::print_notes(document, output));
    // The table has room only for the beginning of a reason.
    for document in &added {
        if let Some(problem) = &document.problem {
            output.note(&format!("cannot read {} ({})", document.name, problem.detail));
        }
    }
    for (file, error) in failures {
        output.note(&format!("cannot add {} ({error})", file.display()));
    }
    if added.iter().any(upload::has_unread_images) {
        offer::note(client, ModelWork::Images, output).await;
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
            // With a new path, the next sync of the collection would remove the file.
            let path = if args.replace {
                replaced_path(given, known)
            } else {
                Ok(None)
            };
            match path {
                Ok(path) => files.push((given.clone(), path)),
                Err(reason) => failures.push((given.clone(), reason)),
            }
            continue;
        }
        let folder = read_folder(given, failures, output);
        let (plan, unread) = ChecksumCache::default().compare(
            &folder,
            &by_path(known),
            &BTreeMap::new(),
            &mut ProgressNotes::new(output),
        );
        failures.extend(
            unread
                .iter()
                .map(|(path, reason)| (given.join(path), reason.clone())),
        );
        for (path, file) in folder.files {
            if unread.contains_key(&path) {
                continue;
            }
            if !args.replace && plan.replace.contains(&path) {
                let reason = format!("the document {path} exists already; to replace it, add --replace");
                failures.push((file.location, reason));
            } else {
                files.push((file.location, Some(path)));
            }
        }
    }
    files
}

/// The path of the document that a single file replaces: the longest with which the file's own path ends.
fn replaced_path(file: &Path, known: &[Document]) -> Result<Option<String>, String> {
    let absolute = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    let own = PathBuf::from(composed(&absolute.to_string_lossy()));
    let paths = || known.iter().filter_map(|document| document.path.as_deref());
    if let Some(path) = paths()
        .filter(|path| own.ends_with(path))
        .max_by_key(|path| path.len())
    {
        return Ok(Some(path.to_owned()));
    }
    let name = name_of(file);
    let has_namesake = known.iter().any(|document| composed(label(document)) == name);
    match paths().find(|path| Path::new(path).ends_with(&name)) {
        Some(path) if !has_namesake => Err(format!(
            "the document of this name has the path {path}; to replace it, add or sync its folder"
        )),
        _ => Ok(None),
    }
}

/// Lists a folder, and reports what it leaves out.
fn read_folder(root: &Path, failures: &mut Failures, output: Output) -> LocalFolder {
    let folder = LocalFolder::read(root, &FileFilter::default()).unwrap_or_else(|error| {
        failures.push((root.to_owned(), error.to_string()));
        LocalFolder::default()
    });
    for (path, reason) in &folder.skipped {
        output.note(&format!("skipped {} ({reason})", root.join(path).display()));
    }

    folder
}

fn name_of(file: &Path) -> String {
    composed(&file.file_name().unwrap_or_default().to_string_lossy())
}

/// The earlier documents that answer beside an added one of the same name: the name, the earlier and the added document.
pub(super) fn namesakes<'a>(
    known: &'a [Document],
    names: &'a [String],
    added: &'a [Document],
) -> Vec<(&'a String, &'a Document, &'a Document)> {
    let by_name: BTreeMap<_, _> = names.iter().zip(added).collect();
    let mut found = Vec::new();
    for former in known {
        let Some((name, new)) = by_name.get_key_value(&composed(label(former))) else {
            continue;
        };
        let is_earlier_version = former.path.is_some() && former.path == new.path;
        if !is_earlier_version && added.iter().all(|document| document.id != former.id) {
            found.push((*name, former, *new));
        }
    }
    found
}

/// A removal cannot be undone, and an equal name does not prove that another user's file is the same document.
async fn remove_former(client: &Client, former: &Document, new: &Document) -> Result<(), String> {
    let giver = owner(former.user.as_ref(), &former.owner);
    if giver != owner(new.user.as_ref(), &new.owner) {
        return Err(format!("{giver} has added it; see `troupe document remove`"));
    }
    if new.status != DocumentStatus::Ready {
        return Err("the new file cannot be searched".to_owned());
    }
    let removed = client.delete(&["documents", &former.id.to_string()]).await;
    removed.map(drop).map_err(|error| error.to_string())
}
