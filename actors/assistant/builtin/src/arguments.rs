//! The bytes of a document or result, which a conversation inserts into the arguments of a call.

use serde_json::{Value, json};
use troupe_conversation::{INSERTED_BYTES_MAX, ReferencedContent};
use troupe_documents::DocumentError;
use troupe_documents::DocumentsHandle;
use troupe_documents::ExcerptLength;
use troupe_documents::ExcerptStart;
use troupe_policy::guards::notices_of;
use troupe_protocol::access::Principal;
use troupe_protocol::document::DocumentId;
use troupe_protocol::error::Code;
use troupe_runtime::Deadline;
use troupe_secrets::sensitive::MASK_PREFIX;
use troupe_tools::results::TEXT_IS_COMPLETE;

use crate::reply::{failure, refused, structured};
use crate::services::BuiltinServices;
use crate::{results, truncation};

/// The member of `_meta` that marks an excerpt, whose text begins with its position.
pub(super) const HAS_HEADING: &str = "troupe/has_heading";

/// Takes no name, because a name could mean another file after the approval.
pub(super) async fn document(
    documents: &DocumentsHandle,
    id: &str,
    principal: &Principal,
    deadline: Deadline,
) -> Value {
    let Ok(id) = id.parse() else {
        return refused(
            Code::ArgumentsInvalid,
            "use the ID of a document, which list_documents shows, or the name of a result",
        );
    };
    let read = file_content(documents, id, principal, deadline).await;
    read.unwrap_or_else(|error| failure(&error))
}

async fn file_content(
    documents: &DocumentsHandle,
    id: DocumentId,
    principal: &Principal,
    deadline: Deadline,
) -> Result<Value, DocumentError> {
    let (document, bytes) = documents.file(id, principal).await?;
    let mut text = String::new();
    // Guards read no images.
    if std::str::from_utf8(&bytes).is_err() && !document.media_type.starts_with("image/") {
        match documents
            .read(
                id,
                ExcerptStart::Offset(0),
                ExcerptLength::Chars(usize::MAX),
                principal,
                deadline,
            )
            .await
        {
            Ok(read) => text = read.excerpt.text,
            // Such as an archive.
            Err(DocumentError::Failed { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    // The text is always that of the newest version.
    let newest = documents.find(&id.to_string(), principal).await?;
    if newest != id {
        return Ok(refused(
            Code::ArgumentsInvalid,
            format!("the document was replaced; its newest version has the ID {newest}"),
        ));
    }
    Ok(content(document.name, &bytes, text))
}

pub(super) async fn result(
    services: &BuiltinServices,
    name: &str,
    principal: &Principal,
    deadline: Deadline,
) -> Value {
    let (Ok(result) | Err(result)) = results::whole(services, name, principal, deadline).await;
    if result["isError"] == true {
        return json!({ "content": result["content"], "isError": true });
    }
    let result = match truncation::require_whole(result) {
        Ok(result) => result,
        Err(reason) => return refused(Code::ArgumentsInvalid, reason),
    };
    // The receiver would not learn of it.
    if let Some(notice) = notices_of(&result).first() {
        return refused(
            Code::ArgumentsInvalid,
            format!("the result has a notice, which would be lost: {notice}"),
        );
    }
    let blocks = result["content"]
        .as_array()
        .map(Vec::as_slice)
        .unwrap_or_default();
    // The text of a built-in tool has remarks for its reader.
    let has_remarks = result["_meta"][TEXT_IS_COMPLETE] == true || result["_meta"][HAS_HEADING] == true;
    if let [only] = blocks
        && let Some(text) = only["text"].as_str()
        && !has_remarks
    {
        // A file that is read and written back would lose the masked values.
        if text.contains(MASK_PREFIX) {
            return refused(
                Code::ArgumentsInvalid,
                "parts of the result are masked, so the receiver would not get the original",
            );
        }
        return content(name.to_owned(), text.as_bytes(), String::new());
    }
    refused(
        Code::ArgumentsInvalid,
        "the result is not one plain text; insert a file by its document ID, or build the argument in a script",
    )
}

fn content(name: String, bytes: &[u8], extracted_text: String) -> Value {
    if bytes.len() > INSERTED_BYTES_MAX {
        return refused(
            Code::ArgumentsInvalid,
            format!(
                "{name} has {} bytes; the limit is {INSERTED_BYTES_MAX}",
                bytes.len()
            ),
        );
    }
    structured(
        name.clone().into(),
        json!(ReferencedContent::new(name, bytes, extracted_text)),
    )
}
