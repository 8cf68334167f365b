//! `troupe document …`
//!
//! # Layout
//! - here: the commands; `words`: what they print
//! - `upload`: one file; `folder`: the files of a folder; `add`: several files
//! - `filter`: the files that belong; `comparison`, `plan`: how a collection differs from a folder; `sync`: removes the difference
//! - `collection`: rights and removal

mod add;
mod collection;
mod comparison;
mod filter;
mod folder;
mod plan;
mod progress;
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
use troupe_protocol::document::cited_address;
use troupe_protocol::document::{Document, DocumentId, DocumentList};

pub use self::upload::{add, has_unread_images, print_notes, read};
use self::words::{describe_found, describe_one, describe_similar, table};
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
    /// Of a folder, the command adds all files in a supported format that are not hidden, each with its path in the folder.
    ///
    /// If a file cannot be added, the command still adds the other files, lists the failures and exits with code 1.
    Add(add::AddArgs),
    /// Make a collection mirror a folder, and wait until its files can be searched.
    ///
    /// A new file is added, a changed file becomes the next version of its document, and the document of a deleted file is
    /// removed, even if another person added it: give each folder its own collection. Documents without a path stay.
    /// A file that was renamed or moved keeps its document.
    ///
    /// Hidden and empty files, lock files, symbolic links and files without the extension of a supported format are
    /// skipped. A folder or file that is empty or cannot be read removes nothing; --yes confirms that a subfolder is empty.
    ///
    /// If the collection still differs from the folder afterwards, the command lists the failures and exits with code 1.
    Sync(sync::SyncArgs),
    /// List your documents and those of shared collections.
    #[command(alias = "ls")]
    List {
        /// List only the documents in this collection.
        #[arg(long, short, value_name = "NAME")]
        collection: Option<String>,
        /// List only the documents in this folder and its subfolders.
        #[arg(long, value_name = "COLLECTION/FOLDER")]
        folder: Option<String>,
        /// Maximum number of documents [default: all].
        #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
        limit: Option<u32>,
        /// Number of documents to skip.
        #[arg(long)]
        offset: Option<u32>,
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
        /// Search only this folder and its subfolders.
        #[arg(long, value_name = "COLLECTION/FOLDER")]
        folder: Option<String>,
        /// Search only this document (ID, COLLECTION/PATH or short name); can be repeated.
        #[arg(long, value_name = "DOCUMENT")]
        document: Vec<String>,
        /// Maximum number of passages.
        #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=50))]
        limit: u32,
    },
    /// Show the status and the first passages of a document.
    Show {
        /// ID, COLLECTION/PATH or short name of the document.
        document: String,
    },
    /// Save the file of a document.
    Download {
        /// ID, COLLECTION/PATH or short name of the document.
        document: String,
        /// Path of the new file.
        file: PathBuf,
    },
    /// Find images that look similar to a given image.
    ///
    /// This needs the local models. Add images again if they were added before the models were installed.
    Similar {
        /// ID, COLLECTION/PATH or short name of the image.
        document: String,
    },
    /// Remove a document with all its versions from all nodes.
    ///
    /// The user who added the document, the owner and the writers of its collection, and administrators can remove it.
    Remove {
        /// ID, COLLECTION/PATH or short name of the document.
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
        DocumentCommand::List {
            collection,
            folder,
            limit,
            offset,
            all,
        } => {
            let mut query: Vec<_> = collection.into_iter().map(|name| ("collection", name)).collect();
            query.extend(folder.map(|folder| ("folder", folder)));
            query.extend(limit.map(|limit| ("limit", limit.to_string())));
            query.extend(offset.map(|offset| ("offset", offset.to_string())));
            query.extend(all.then(|| ("all", "true".to_owned())));
            let listed = client.get(&["documents"], &query).await?;
            let next_offset = listed["next_offset"].as_u64();
            output.show(listed, |list: DocumentList| table(&list, true))?;
            if let Some(offset) = next_offset {
                output.note(&format!(
                    "There are more documents; continue with --offset {offset}."
                ));
            }
        }
        DocumentCommand::Search {
            text,
            collection,
            folder,
            document,
            limit,
        } => {
            let mut query = vec![("q", text.join(" ")), ("limit", limit.to_string())];
            query.extend(collection.map(|name| ("collection", name)));
            query.extend(folder.map(|folder| ("folder", folder)));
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
            let mut shown = json!({ "document": document, "passages": passages["passages"] });
            if let Some(stale) = passages.get("stale_collections") {
                shown["stale_collections"] = stale.clone();
            }
            output.show(shown, |shown: Value| describe_one(&shown))?;
        }
        DocumentCommand::Download { document, file } => download(client, &document, &file, output).await?,
        DocumentCommand::Similar { document } => {
            let id = id_of(client, &document).await?.to_string();
            let similar = client.get(&["documents", &id, "similar"], &[]).await?;
            output.show(similar, describe_similar)?;
        }
        DocumentCommand::Remove { document } => remove(client, &document, output).await?,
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
    let found = match document.parse::<DocumentId>() {
        Ok(id) => upload::document_of(client.get(&["documents", &id.to_string()], &[]).await?)?,
        Err(_) => look_up(client, document).await?,
    };
    let id = found.id.to_string();
    let size_bytes = client
        .download(&["documents", &id, "file"], &[], HeaderMap::new(), file)
        .await?;
    let mut saved = json!({ "file": file.to_string_lossy(), "size_bytes": size_bytes });
    if let Some(stale) = found.stale {
        saved["stale"] = json!(stale);
        output.note(&stale.describe(cited_address(&found.address)));
    }
    output.show(saved, |_: Value| format!("saved {}", file.display()))
}

/// Resolves the ID, COLLECTION/PATH or short name of a document to its ID.
async fn id_of(client: &Client, document: &str) -> Result<DocumentId, CliError> {
    if let Ok(id) = document.parse() {
        return Ok(id);
    }
    Ok(look_up(client, document).await?.id)
}

async fn look_up(client: &Client, name: &str) -> Result<Document, CliError> {
    upload::document_of(
        client
            .get(&["documents", "lookup"], &[("name", name.to_owned())])
            .await?,
    )
}

/// A removal cannot be undone, so it needs the extension and the right case.
async fn remove(client: &Client, name: &str, output: Output) -> Result<(), CliError> {
    let (id, removed) = match name.parse::<DocumentId>() {
        Ok(id) => (id, name.to_owned()),
        Err(_) => {
            let found = look_up(client, name).await?;
            if !folder::composed(&found.address).ends_with(&folder::composed(name)) && found.name != name {
                return Err(CliError::Failed(format!(
                    "no document has exactly the name {name:?}; did you mean {}?",
                    found.address
                )));
            }
            (found.id, cited_address(&found.address).to_owned())
        }
    };
    let answer = client.delete(&["documents", &id.to_string()]).await?;
    output.show(answer, |_: Value| format!("removed {removed}"))
}

/// The documents that the caller can read in a collection.
async fn list(client: &Client, collection: &str) -> Result<Vec<Document>, CliError> {
    let query = [("collection", collection.to_owned())];
    let listed = client.get(&["documents"], &query).await?;
    let listed: DocumentList =
        serde_json::from_value(listed).map_err(|error| CliError::unknown_format(&error))?;
    Ok(listed.documents)
}

#[cfg(test)]
mod tests;
