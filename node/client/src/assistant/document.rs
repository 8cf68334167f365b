//! `troupe document …`
//!
//! # Layout
//! - here: the commands, and documents by name; `words`: what they print
//! - `upload`: one file; `folder`: the files of a folder; `add`: several files
//! - `plan`: how a collection differs from a folder; `sync`: removes the difference
//! - `collection`: rights and removal

mod add;
mod collection;
mod folder;
mod plan;
mod sync;
mod upload;
mod words;

use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Subcommand;
use http::HeaderMap;
use serde_json::{Value, json};
use troupe_protocol::document::{Document, DocumentId, DocumentList};

pub use self::upload::{add, has_unread_images, print_notes, read};
use self::words::{describe_found, describe_one, describe_similar, label, table};
use super::offer::{self, ModelWork};
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

#[derive(Debug, Subcommand)]
pub enum DocumentCommand {
    /// Add files or folders, and wait until they can be searched.
    ///
    /// Formats: PDF, Word (DOCX, DOC), Excel (XLSX, XLS), PowerPoint (PPTX, PPT), OpenDocument (ODT, ODS, ODP), RTF,
    /// HTML, Markdown, text, CSV, TSV, email (EML, MHT) and images.
    ///
    /// Hidden text is left out; hidden sheets, rows, columns and slides are read and marked. Of a document, Troupe reads
    /// 128 MiB of text, the first 32 images, and 1,000 embedded files, nested up to 3 deep. Formulas without a stored value
    /// are not computed: open the workbook in a spreadsheet program and save it first.
    ///
    /// Of a folder, the command adds the files that `troupe document sync` would add, each with its path in the folder.
    ///
    /// If a file cannot be added, the command still adds the other files, lists the failures and exits with code 1.
    Add(add::AddArgs),
    /// Make a collection mirror a folder, and wait until its files can be searched.
    ///
    /// A new file is added, a changed file becomes the next version of its document, and the document of a deleted file is
    /// removed, even if another person added it: give each folder its own collection. Documents without a path stay.
    ///
    /// Hidden and empty files, lock files, symbolic links and files without the extension of a supported format are
    /// skipped. A folder or file that is empty or cannot be read removes nothing.
    ///
    /// If the collection still differs from the folder afterwards, the command lists the failures and exits with code 1.
    Sync(sync::SyncArgs),
    /// List your documents and those of shared collections.
    List {
        /// List only the documents in this collection.
        #[arg(long, short, value_name = "NAME")]
        collection: Option<String>,
        /// List the documents of all users, including private ones (administrators only; recorded in the audit log).
        #[arg(long)]
        all: bool,
    },
    /// Search your documents and those of shared collections.
    Search {
        /// Question or keywords.
        #[arg(required = true)]
        text: Vec<String>,
        /// Search only this collection.
        #[arg(long, short, value_name = "NAME")]
        collection: Option<String>,
        /// Search only this document (ID, path or file name); can be repeated.
        #[arg(long, value_name = "DOCUMENT")]
        document: Vec<String>,
        /// Maximum number of passages.
        #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=50))]
        limit: u32,
    },
    /// Show the status and the first passages of a document.
    Show {
        /// ID, path or file name of the document.
        document: String,
    },
    /// Save the file of a document.
    Download {
        /// ID, path or file name of the document.
        document: String,
        /// Path of the new file.
        file: PathBuf,
    },
    /// Find images that look similar to a given image.
    ///
    /// This needs the local models. Add images again if they were added before the models were installed.
    Similar {
        /// ID, path or file name of the image.
        document: String,
    },
    /// Remove a document with all its versions from all nodes.
    ///
    /// The user who added the document, the owner and the writers of its collection, and administrators can remove it.
    Remove {
        /// ID, path or file name of the document.
        document: String,
    },
    /// List collections of documents, change who can read and write one, or remove it.
    ///
    /// WHO is everyone, user:NAME, group:NAME, key:NAME or role:ROLE. A new right replaces the former right of the same WHO.
    Collection(collection::CollectionArgs),
}

pub async fn run(client: &Client, command: DocumentCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        DocumentCommand::Add(args) => return add::run(client, &args, output).await,
        DocumentCommand::Sync(args) => return sync::run(client, &args, output).await,
        DocumentCommand::List { collection, all } => {
            let mut query: Vec<_> = collection.into_iter().map(|name| ("collection", name)).collect();
            query.extend(all.then(|| ("all", "true".to_owned())));
            let listed = client.get(&["documents"], &query).await?;
            output.show(listed, |list: DocumentList| table(&list, true))?;
        }
        DocumentCommand::Search {
            text,
            collection,
            document,
            limit,
        } => {
            let mut query = vec![("q", text.join(" ")), ("limit", limit.to_string())];
            query.extend(collection.map(|name| ("collection", name)));
            for document in document {
                query.push(("document", id_of(client, &document).await?.to_string()));
            }
            output.show(
                client.get(&["documents", "search"], &query).await?,
                describe_found,
            )?;
            offer::note(client, ModelWork::DocumentSearch, output).await;
        }
        DocumentCommand::Show { document } => {
            let id = id_of(client, &document).await?.to_string();
            let document = client.get(&["documents", &id], &[]).await?;
            let passages = client.get(&["documents", &id, "passages"], &[]).await?;
            let shown = json!({ "document": document, "passages": passages["passages"] });
            output.show(shown, |shown: Value| describe_one(&shown))?;
        }
        DocumentCommand::Download { document, file } => download(client, &document, &file, output).await?,
        DocumentCommand::Similar { document } => {
            let id = id_of(client, &document).await?.to_string();
            let similar = client.get(&["documents", &id, "similar"], &[]).await?;
            output.show(similar, describe_similar)?;
        }
        DocumentCommand::Remove { document } => {
            let id = id_of(client, &document).await?.to_string();
            let answer = client.delete(&["documents", &id]).await?;
            output.show(answer, |_: Value| format!("removed {document}"))?;
        }
        DocumentCommand::Collection(args) => collection::run(client, args, output).await?,
    }
    Ok(ExitCode::SUCCESS)
}

async fn download(client: &Client, document: &str, file: &Path, output: Output) -> Result<(), CliError> {
    if file.exists() {
        return Err(CliError::Usage(format!(
            "{} exists; choose another path",
            file.display()
        )));
    }
    let id = id_of(client, document).await?.to_string();
    let size_bytes = client
        .download(&["documents", &id, "file"], &[], HeaderMap::new(), file)
        .await?;
    let saved = json!({ "file": file.to_string_lossy(), "size_bytes": size_bytes });
    output.show(saved, |_: Value| format!("saved {}", file.display()))
}

/// Resolves the ID, path or file name of a document to its ID.
async fn id_of(client: &Client, document: &str) -> Result<DocumentId, CliError> {
    if let Ok(id) = document.parse() {
        return Ok(id);
    }
    find(&list(client, None).await?, document)
}

/// The documents that the caller can read, in one collection or in all.
async fn list(client: &Client, collection: Option<&str>) -> Result<Vec<Document>, CliError> {
    let query = Vec::from_iter(collection.map(|name| ("collection", name.to_owned())));
    let listed = client.get(&["documents"], &query).await?;
    let listed: DocumentList =
        serde_json::from_value(listed).map_err(|error| CliError::unknown_format(&error))?;
    Ok(listed.documents)
}

fn find(documents: &[Document], name: &str) -> Result<DocumentId, CliError> {
    // `a.txt` means the file at the top of a folder, even if subfolders have files of this name.
    let path = folder::composed(name);
    let is_labelled = |document: &&Document| [name, path.as_str()].contains(&label(document));
    let mut named: Vec<&Document> = documents.iter().filter(is_labelled).collect();
    if named.is_empty() {
        named.extend(documents.iter().filter(|document| document.name == name));
    }
    match named.as_slice() {
        [document] => Ok(document.id),
        [] => Err(CliError::Failed(format!(
            "no document has the ID or name {name:?}; see `troupe document list`"
        ))),
        all => {
            let mut ids = Vec::new();
            for document in all {
                let path = document.path.as_ref().map(|path| format!(": {path}"));
                ids.push(format!(
                    "{} ({}{})",
                    document.id,
                    document.collection,
                    path.unwrap_or_default()
                ));
            }
            Err(CliError::Failed(format!(
                "{} documents are named {name:?}; use one of these IDs: {}",
                ids.len(),
                ids.join(", ")
            )))
        }
    }
}

#[cfg(test)]
mod tests;
