//! The upload of one file, and the wait until it is read.

use std::{path::Path, time::Duration};

use serde_json::Value;
use tokio::time::{Instant, sleep};
use troupe_protocol::document::{Document, DocumentId};
use troupe_protocol::error::ProblemReason;

use super::{folder::composed, words::label};
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

/// Interval at which the status of a document is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(150);
/// Timeout for reading a document.
const READ_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Prints how a document was read.
pub fn print_notes(document: &Document, output: Output) {
    for note in &document.notes {
        output.note(&format!("{}: {note}", label(document)));
    }
}

/// Whether a document has failed for lack of the model for images, as a photo or a scan does.
pub fn has_unread_images(document: &Document) -> bool {
    let problem = document.problem.as_ref();
    problem.is_some_and(|problem| problem.has_reason(ProblemReason::ImageModelMissing))
}

/// Whether the cause is the node or the key, not the file.
pub(super) fn fails_for_all(error: &CliError) -> bool {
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
    // The name then equals the end of the path.
    let has_path = options.iter().any(|(option, _)| *option == "path");
    let name = if has_path { composed(&name) } else { name };
    if let Ok(metadata) = tokio::fs::metadata(file).await {
        let query = [("name", name.clone()), ("size_bytes", metadata.len().to_string())];
        // The upload reports every other error.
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
    let until = Instant::now() + READ_TIMEOUT;
    let mut printed = 0;
    loop {
        let document = document_of(client.get(&["documents", &id.to_string()], &[]).await?)?;
        if document.status.is_final() || Instant::now() > until {
            return Ok(document);
        }
        let tenths = (document.progress * 10.0) as u32;
        if tenths > printed {
            printed = tenths;
            output.note(&format!("{}: {} %", label(&document), tenths * 10));
        }
        sleep(POLL_INTERVAL).await;
    }
}

pub(super) fn document_of(answer: Value) -> Result<Document, CliError> {
    serde_json::from_value(answer).map_err(|error| CliError::unknown_format(&error))
}
