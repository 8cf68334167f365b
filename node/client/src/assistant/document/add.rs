//! `troupe document add`

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Args;
use serde_json::json;
use troupe_protocol::document::{CollectionName, Document, DocumentStatus};

use super::comparison::ChecksumCache;
use super::comparison::by_path;
use super::filter::FileFilter;
use super::folder::{LocalFile, LocalFolder, composed};
use super::progress::ProgressNotes;
use super::upload::{self, fails_for_all};
use super::words::{describe, label};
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
    /// Make each file the next version of the document that has its name. Without this, a file with other content is refused.
    #[arg(long)]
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
    let files = files_of(args, &known, &mut failures, output);
    let replace = args.replace.then(|| "true".to_owned());
    for (file, path) in without_rivals(files, &mut failures) {
        let options = [
            ("collection", &args.collection),
            ("encoding", &args.encoding),
            ("path", &path),
            ("replace", &replace),
        ]
        .into_iter();
        let options: Vec<_> = options
            .filter_map(|(name, value)| Some((name, value.clone()?)))
            .collect();
        match upload::add(client, &file, &options).await {
            Ok(document) => {
                if path.is_none() && !file.ends_with(&document.name) {
                    output.note(&format!("{} is stored as {}", file.display(), document.name));
                }
                added.push(document);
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
            match single_path(given, known, args.replace) {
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
                failures.push((file.location, exists_already(&path)));
            } else {
                files.push((file.location, Some(path)));
            }
        }
    }
    files
}

fn exists_already(path: &str) -> String {
    format!("the document {path} exists already; to replace it, add --replace")
}

/// Leaves out the files that have one name and different content, because only a guess could say which is meant.
fn without_rivals(
    mut files: Vec<(PathBuf, Option<String>)>,
    failures: &mut Failures,
) -> Vec<(PathBuf, Option<String>)> {
    let title_of = |file: &Path, path: &Option<String>| path.clone().unwrap_or_else(|| name_of(file));
    let mut by_title: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
    for (file, path) in &files {
        by_title
            .entry(title_of(file, path))
            .or_default()
            .push(file.clone());
    }
    by_title.retain(|_, rivals| {
        let checksums = rivals.iter().filter_map(|file| checksum_of(file));
        rivals.len() > 1 && checksums.collect::<BTreeSet<_>>().len() > 1
    });
    files.retain(|(file, path)| !by_title.contains_key(&title_of(file, path)));
    for (title, rivals) in by_title {
        let reason = format!(
            "another of the files would also be {title}; rename one, or add a folder that contains both"
        );
        failures.extend(rivals.into_iter().map(|file| (file, reason.clone())));
    }
    files
}

/// Nothing if the file cannot be read, which its upload reports.
fn checksum_of(file: &Path) -> Option<String> {
    // A pipe can be read only once.
    let metadata = file.metadata().ok().filter(std::fs::Metadata::is_file)?;
    LocalFile::new(file.to_owned(), &metadata).checksum().ok()
}

/// The path of the document that a single file is a version of: the longest with which the file's own path ends. Any other file
/// gets none, or the next sync of the collection would remove it.
fn single_path(file: &Path, known: &[Document], may_replace: bool) -> Result<Option<String>, String> {
    let absolute = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    let own = PathBuf::from(composed(&absolute.to_string_lossy()));
    let paths = || known.iter().filter_map(|document| document.path.as_deref());
    if let Some(path) = paths()
        .filter(|path| own.ends_with(path))
        .max_by_key(|path| path.len())
    {
        let is_changed = |checksum: &String| {
            let mut all = known.iter();
            all.any(|document| document.path.as_deref() == Some(path) && document.sha256 != *checksum)
        };
        if may_replace {
            return Ok(Some(path.to_owned()));
        }
        return match checksum_of(file) {
            Some(checksum) if is_changed(&checksum) => Err(exists_already(path)),
            checksum => Ok(checksum.map(|_| path.to_owned())),
        };
    }
    let name = name_of(file);
    let has_namesake = known.iter().any(|document| composed(label(document)) == name);
    match paths().find(|path| Path::new(path).ends_with(&name)) {
        Some(path) if may_replace && !has_namesake => Err(format!(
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
