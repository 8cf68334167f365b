//! New terms for a text that an earlier release has indexed. The file is not read again, so passages, citations and vectors stay.

use std::time::Duration;

use troupe_reading::ReadError;
use troupe_runtime::{Deadline, blocking};
use troupe_words::analysis;

use crate::error::DocumentError;
use crate::files::DocumentFiles;
use crate::index::IndexSegment;
use crate::record::{DerivedFiles, TERMS_VERSION};

/// Timeout for fetching the text and the index from another node. It is short, because the new indexes of other documents wait for
/// their records meanwhile.
const FETCH_TIMEOUT: Duration = Duration::from_secs(30);

/// The same files with present terms. A text keeps its index if its terms have not changed.
///
/// # Errors
/// When a blob cannot be fetched or stored now.
pub async fn renew_terms(
    derived: &DerivedFiles,
    files: &DocumentFiles,
) -> Result<DerivedFiles, DocumentError> {
    let deadline = Deadline::within(FETCH_TIMEOUT);
    let text = files.get_derived(&derived.text, deadline).await?;
    let segment = files.get_derived(&derived.segment, deadline).await?;
    let reindex = move || {
        let text = String::from_utf8_lossy(&text);
        // The loading of an index reports a damaged one.
        let segment = IndexSegment::from_bytes(&segment)?;
        let has_tables = segment.has_tables();
        let bytes = analysis::had_other_terms(&text).then(|| segment.with_terms_of(&text).to_bytes());
        Some((has_tables, bytes))
    };
    let reindexed = blocking(reindex)
        .await
        .map_err(|panic| ReadError::NotBegun(panic.to_string()))?;
    let (has_tables, bytes) = reindexed.unzip();
    let mut renewed = derived.clone();
    renewed.terms_version = TERMS_VERSION;
    renewed.has_tables = has_tables;
    if let Some(bytes) = bytes.flatten() {
        renewed.segment = files.keep_derived(bytes.into(), None).await?;
    }
    Ok(renewed)
}
