//! The uploads that the node could not read, and in whose place earlier versions answer.

use std::collections::BTreeMap;

use troupe_protocol::document::Document;
use troupe_protocol::error::Code;

use crate::assistant::document::upload;
use crate::client::Client;
use crate::error::CliError;

/// The failed versions of these documents, by path.
pub(super) async fn fetch(
    client: &Client,
    documents: &BTreeMap<String, Document>,
) -> Result<BTreeMap<String, Document>, CliError> {
    let mut failed_versions = BTreeMap::new();
    for (path, document) in documents {
        let Some(id) = document.failed_version else {
            continue;
        };
        match client.get(&["documents", &id.to_string()], &[]).await {
            Ok(answer) => {
                failed_versions.insert(path.clone(), upload::document_of(answer)?);
            }
            Err(error) if error.has_code(Code::DocumentNotFound) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(failed_versions)
}
