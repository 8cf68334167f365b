//! `troupe document …`

use std::{
    fmt::Write,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use clap::Subcommand;
use http::HeaderMap;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use troupe_protocol::document::{
    Collection, CollectionList, Document, DocumentId, DocumentList, DocumentStatus, FoundPassages,
    PassageList, SimilarPicture, SimilarPictures,
};

use super::offer::{self, Work};
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, ago, or_dash, shortened};

/// Interval at which the status of a document is polled.
const LOOK_EVERY: Duration = Duration::from_millis(150);
/// Timeout for reading a document.
const READ_WITHIN: Duration = Duration::from_secs(3_600);
/// Longest excerpt of a passage, in characters.
const PASSAGE_CHARS: usize = 400;

#[derive(Debug, Subcommand)]
pub enum DocumentCommand {
    /// Add files, and wait until they can be searched.
    ///
    /// Formats: PDF, Word (DOCX, DOC), Excel (XLSX, XLS), PowerPoint (PPTX, PPT), OpenDocument (ODT, ODS, ODP), RTF,
    /// HTML, Markdown, text, CSV, TSV, email (EML, MHT) and images.
    ///
    /// Hidden text is left out; hidden sheets, rows, columns and slides are read and marked. Of a document, Troupe reads
    /// 128 MiB of text, the first 32 images, and 1,000 embedded files, nested up to 3 deep. Formulas without a stored value
    /// are not computed: open the workbook in a spreadsheet program and save it first.
    ///
    /// If a file cannot be added, the command still adds the other files, lists the failures and exits with code 1.
    Add {
        /// Files to add.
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
    },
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
        /// Search only this document (ID or file name); can be repeated.
        #[arg(long, value_name = "DOCUMENT")]
        document: Vec<String>,
        /// Maximum number of passages.
        #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=50))]
        limit: u32,
    },
    /// Show the status and the first passages of a document.
    Show {
        /// ID or file name of the document.
        document: String,
    },
    /// Save the file of a document.
    Download {
        /// ID or file name of the document.
        document: String,
        /// Path of the new file.
        file: PathBuf,
    },
    /// Find images that look similar to a given image.
    ///
    /// This needs the local models. Add images again if they were added before the models were installed.
    Similar {
        /// ID or file name of the image.
        document: String,
    },
    /// Remove a document from all nodes.
    ///
    /// The user who added the document, the owner of its collection and administrators can remove it.
    Remove {
        /// ID or file name of the document.
        document: String,
    },
    /// List collections of documents, share a collection with everyone, or make it private again.
    Collection {
        /// Name of the collection [default: list all collections].
        name: Option<String>,
        /// Let everyone read the documents in the collection.
        #[arg(long, requires = "name", conflicts_with = "unshare")]
        share: bool,
        /// Make the collection private again.
        #[arg(long, requires = "name")]
        unshare: bool,
    },
}

pub async fn run(client: &Client, command: DocumentCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        DocumentCommand::Add {
            files,
            collection,
            encoding,
            no_wait,
        } => {
            let options = [("collection", collection), ("encoding", encoding)].into_iter();
            let options: Vec<_> = options.filter_map(|(name, value)| Some((name, value?))).collect();
            return add_all(client, &files, &options, !no_wait, output).await;
        }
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
                found_in_words,
            )?;
            offer::note(client, Work::DocumentSearch, output).await;
        }
        DocumentCommand::Show { document } => {
            let id = id_of(client, &document).await?.to_string();
            let document = client.get(&["documents", &id], &[]).await?;
            let passages = client.get(&["documents", &id, "passages"], &[]).await?;
            let shown = json!({ "document": document, "passages": passages["passages"] });
            output.show(shown, |shown: Value| one_in_words(&shown))?;
        }
        DocumentCommand::Download { document, file } => download(client, &document, &file, output).await?,
        DocumentCommand::Similar { document } => {
            let id = id_of(client, &document).await?.to_string();
            let similar = client.get(&["documents", &id, "similar"], &[]).await?;
            output.show(similar, similar_in_words)?;
        }
        DocumentCommand::Remove { document } => {
            let id = id_of(client, &document).await?.to_string();
            let answer = client.delete(&["documents", &id]).await?;
            output.show(answer, |_: Value| format!("removed {document}"))?;
        }
        DocumentCommand::Collection {
            name: Some(name),
            share,
            unshare,
        } if share || unshare => {
            let changed = client
                .patch(&["collections", &name], &json!({ "shared": share }))
                .await?;
            output.show(changed, |collection: Collection| {
                let Collection {
                    name,
                    owner,
                    user,
                    shared,
                    ..
                } = collection;
                if shared {
                    format!("Everyone can now read the documents in {name}.")
                } else {
                    format!("{name} is private again. Its owner is {}.", user.unwrap_or(owner))
                }
            })?;
        }
        DocumentCommand::Collection { name, .. } => {
            output.show(
                client.get(&["collections"], &[]).await?,
                |mut list: CollectionList| {
                    list.collections
                        .retain(|known| name.as_ref().is_none_or(|name| known.name.as_str() == name));
                    collections_in_words(&list)
                },
            )?;
        }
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

/// Resolves the ID or file name of a document to its ID.
async fn id_of(client: &Client, document: &str) -> Result<DocumentId, CliError> {
    if let Ok(id) = document.parse() {
        return Ok(id);
    }
    let listed = client.get(&["documents"], &[]).await?;
    let listed: DocumentList =
        serde_json::from_value(listed).map_err(|error| CliError::unknown_format(&error))?;
    find(&listed.documents, document)
}

fn find(documents: &[Document], name: &str) -> Result<DocumentId, CliError> {
    let mut named = documents.iter().filter(|document| document.name == name);
    match (named.next(), named.next()) {
        (Some(document), None) => Ok(document.id),
        (None, _) => Err(CliError::Failed(format!(
            "no document has the ID or name {name:?}; see `troupe document list`"
        ))),
        (Some(_), Some(_)) => {
            let all = documents.iter().filter(|document| document.name == name);
            let ids: Vec<String> = all
                .map(|document| format!("{} ({})", document.id, document.collection))
                .collect();
            Err(CliError::Failed(format!(
                "{} documents are named {name:?}; use one of these IDs: {}",
                ids.len(),
                ids.join(", ")
            )))
        }
    }
}

/// Adds files. If one fails, the others are still added.
async fn add_all(
    client: &Client,
    files: &[PathBuf],
    options: &[(&str, String)],
    wait: bool,
    output: Output,
) -> Result<ExitCode, CliError> {
    let mut added = Vec::new();
    let mut failures = Vec::new();
    for file in files {
        match add(client, file, options).await {
            Ok(document) => added.push(document),
            Err(error) if files.len() == 1 || fails_for_all(&error) => return Err(error),
            Err(error) => failures.push((file.display().to_string(), error.to_string())),
        }
    }
    if wait {
        for document in &mut added {
            *document = read(client, document.id, output).await?;
        }
    }
    let is_unreadable = |document: &Document| document.status == DocumentStatus::Failed;
    let has_failed = !failures.is_empty() || added.iter().any(is_unreadable);
    let mut answer = json!({ "documents": added });
    if !failures.is_empty() {
        let listed = failures
            .iter()
            .map(|(file, error)| json!({ "file": file, "error": error }));
        answer["failures"] = listed.collect();
    }
    if output.json || !added.is_empty() {
        output.show(answer, in_words)?;
    }
    added.iter().for_each(|document| print_notes(document, output));
    for (file, error) in failures {
        output.note(&format!("cannot add {file} ({error})"));
    }
    if added.iter().any(has_unread_images) {
        offer::note(client, Work::Images, output).await;
    }
    Ok(if has_failed {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    })
}

/// Prints a guessed encoding that may be wrong, and the notes.
pub fn print_notes(document: &Document, output: Output) {
    let is_doubtful =
        |name: &&String| !name.to_uppercase().starts_with("UTF") && !document.media_type.contains("charset=");
    let guess = document.encoding.as_ref().filter(is_doubtful).map(|name| {
        format!("Read as {name}. If letters are wrong, name the encoding: `troupe document add FILE --encoding NAME`.")
    });
    for note in guess.iter().chain(&document.notes) {
        output.note(&format!("{}: {note}", document.name));
    }
}

/// Whether a document has failed for lack of the model for images, as a photo or a scan does.
pub fn has_unread_images(document: &Document) -> bool {
    let problem = document.problem.as_ref();
    problem.is_some_and(|problem| offer::blames_image_model(&problem.detail))
}

/// Whether the cause is the node or the key, not the file.
fn fails_for_all(error: &CliError) -> bool {
    match error {
        CliError::NoNode(_) | CliError::NoKey(_) => true,
        CliError::Problem(problem) => matches!(problem.status, 401 | 403),
        CliError::Usage(_) | CliError::Failed(_) => false,
    }
}

/// Uploads a file, with further parameters of the query.
pub async fn add(client: &Client, file: &Path, options: &[(&str, String)]) -> Result<Document, CliError> {
    let name = file.file_name().map(|name| name.to_string_lossy().into_owned());
    let name = name.ok_or_else(|| CliError::Usage(format!("{} is not a file", file.display())))?;
    if let Ok(metadata) = tokio::fs::metadata(file).await {
        let query = [("name", name.clone()), ("size_bytes", metadata.len().to_string())];
        // The upload reports every other error, and earlier releases lack this route.
        if let Err(CliError::Problem(problem)) = client.get(&["documents", "check"], &query).await
            && problem.status == 413
        {
            return Err(CliError::Problem(problem));
        }
    }
    let query = [&[("name", name)], options].concat();
    document_of(client.upload(&["documents"], &query, file).await?)
}

/// Waits until a document is ready or has failed.
pub async fn read(client: &Client, id: DocumentId, output: Output) -> Result<Document, CliError> {
    let until = Instant::now() + READ_WITHIN;
    let mut printed = 0;
    loop {
        let document = document_of(client.get(&["documents", &id.to_string()], &[]).await?)?;
        if document.status.is_final() || Instant::now() > until {
            return Ok(document);
        }
        let tenths = (document.progress * 10.0) as u32;
        if tenths > printed {
            printed = tenths;
            output.note(&format!("{}: {} %", document.name, tenths * 10));
        }
        sleep(LOOK_EVERY).await;
    }
}

fn document_of(answer: Value) -> Result<Document, CliError> {
    serde_json::from_value(answer).map_err(|error| CliError::unknown_format(&error))
}

fn in_words(list: DocumentList) -> String {
    table(&list, false)
}

fn table(list: &DocumentList, with_owners: bool) -> String {
    let mut headings = vec!["id", "name", "collection", "status", "pages", "passages", "added"];
    headings.extend(with_owners.then_some("owner"));
    let mut table = Table::new(&headings);
    for document in &list.documents {
        let status = match &document.problem {
            Some(problem) => format!("{}: {}", document.status, shortened(&problem.detail, 80)),
            None => document.status.to_string(),
        };
        let cells = [
            document.id.to_string(),
            shortened(&document.name, 40),
            document.collection.to_string(),
            status,
            or_dash(document.pages),
            document.passages.to_string(),
            ago(document.created_at),
        ];
        let owner = with_owners.then(|| owner(document.user.as_ref(), &document.owner));
        table.row(cells.into_iter().chain(owner));
    }
    table.or("no documents; add one with `troupe document add FILE`")
}

/// The user who owns something, or the key if that belongs to no user.
fn owner(user: Option<&String>, key: &str) -> String {
    user.map_or(key, String::as_str).to_owned()
}

fn found_in_words(found: FoundPassages) -> String {
    let mut text = String::new();
    for found in &found.passages {
        let passage = &found.passage;
        let page = passage
            .page
            .map_or_else(String::new, |page| format!(", page {page}"));
        let heading = passage
            .heading
            .as_deref()
            .map_or_else(String::new, |heading| format!(" ({heading})"));
        let _ = writeln!(
            text,
            "{:.2}  {}{page}{heading}  [{}]",
            found.score, found.name, passage.document_id
        );
        let _ = writeln!(text, "{}\n", beginning(&passage.text));
    }
    if text.is_empty() {
        return "nothing found".to_owned();
    }
    text
}

fn similar_in_words(similar: SimilarPictures) -> String {
    let mut table = Table::new(&["similarity", "id", "name", "collection"]);
    for SimilarPicture { document, likeness } in &similar.pictures {
        table.row([
            format!("{likeness:.2}"),
            document.id.to_string(),
            shortened(&document.name, 40),
            document.collection.to_string(),
        ]);
    }
    table.or("no similar images")
}

fn one_in_words(shown: &Value) -> String {
    let document = serde_json::from_value::<Document>(shown["document"].clone());
    let passages = serde_json::from_value::<PassageList>(json!({ "passages": shown["passages"] }));
    let (Ok(document), Ok(list)) = (document, passages) else {
        return format!("{shown:#}");
    };
    let encoding = document.encoding.iter().map(|name| format!("Encoding: {name}"));
    let notes: Vec<String> = encoding.chain(document.notes.clone()).collect();
    let mut text = in_words(DocumentList {
        documents: vec![document],
    });
    if !notes.is_empty() {
        let _ = writeln!(text, "\n{}", notes.join("\n"));
    }
    for passage in list.passages.iter().take(5) {
        let page = passage
            .page
            .map_or_else(String::new, |page| format!(" (page {page})"));
        let _ = writeln!(text, "\n{}{page}: {}", passage.number, beginning(&passage.text));
    }
    text
}

fn collections_in_words(list: &CollectionList) -> String {
    let mut table = Table::new(&["name", "owner", "documents", "readable by"]);
    for collection in &list.collections {
        let readers = if collection.shared { "everyone" } else { "owner" };
        table.row([
            collection.name.to_string(),
            owner(collection.user.as_ref(), &collection.owner),
            collection.documents.to_string(),
            readers.to_owned(),
        ]);
    }
    table.or("no collections; create one with `troupe document add FILE --collection NAME`")
}

fn beginning(text: &str) -> String {
    shortened(
        &text.split_whitespace().collect::<Vec<_>>().join(" "),
        PASSAGE_CHARS,
    )
}

#[cfg(test)]
mod tests;
