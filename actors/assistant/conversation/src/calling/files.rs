//! The images, audio and embedded files of a result, which become documents of the conversation.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use futures::future::join_all;
use mime_guess::Mime;
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::ToolCall;
use troupe_protocol::document::Attachment;
use troupe_protocol::id::ConversationId;
use troupe_protocol::text::shortened;

use troupe_documents::attachments::{ProducedFile, ResultFileStore};
use troupe_tools::SERVER_NAME;

/// Files of one result.
const FILES_MAX: usize = 20;
/// Longest wait until the files of a result are stored.
const STORE_TIMEOUT: Duration = Duration::from_secs(20);
/// Longest media type, and longest name in a note.
const LABEL_CHARS_MAX: usize = 100;
/// Built-in tools whose pictures Troupe has already.
const SHOWING_TOOLS: [&str; 2] = ["look_at_picture", "look_at_screen"];

/// Stores the files of a result. If some are not stored, the result gains a text with the reasons.
pub(crate) async fn keep_files(
    file_store: &dyn ResultFileStore,
    result: &mut Value,
    call: &ToolCall,
    conversation: ConversationId,
    principal: &Principal,
) -> Vec<Attachment> {
    let only_shows = call.server == SERVER_NAME && SHOWING_TOOLS.contains(&call.tool.as_str());
    let blocks = result.get_mut("content").and_then(Value::as_array_mut);
    if only_shows {
        return Vec::new();
    }
    let Some(blocks) = blocks else {
        return Vec::new();
    };
    let parts: Vec<&Value> = blocks.iter().filter_map(file_part).collect();
    let mut writes = Vec::new();
    for (number, part) in parts.iter().take(FILES_MAX).enumerate() {
        let stem = match parts.len() {
            1 => call.tool.clone(),
            _ => format!("{}-{}", call.tool, number + 1),
        };
        writes.push(store_part(file_store, part, stem, conversation, principal));
    }
    let mut files = Vec::new();
    let mut notes = Vec::new();
    for stored in join_all(writes).await {
        match stored {
            Ok(file) => files.push(file),
            Err(note) => notes.push(note),
        }
    }
    if parts.len() > FILES_MAX {
        notes.push(format!(
            "[Only the first {FILES_MAX} of {} files were saved. Request fewer files with one call.]",
            parts.len()
        ));
    }
    if !notes.is_empty() {
        // First, because a long result is cut at its end.
        blocks.insert(0, json!({ "type": "text", "text": notes.join("\n") }));
    }
    files
}

/// The stored file, or a note with the reason why it is not stored.
async fn store_part(
    file_store: &dyn ResultFileStore,
    part: &Value,
    stem: String,
    conversation: ConversationId,
    principal: &Principal,
) -> Result<Attachment, String> {
    let own_name = name_in_uri(part);
    let declared = part["mimeType"]
        .as_str()
        .filter(|text| text.len() <= LABEL_CHARS_MAX);
    let media_type = match declared.and_then(|text| text.parse::<Mime>().ok()) {
        Some(media_type) => media_type,
        None => mime_guess::from_path(own_name.as_deref().unwrap_or_default()).first_or_octet_stream(),
    };
    let other_name = format!("{stem}.{}", extension(&media_type));
    let name = own_name.unwrap_or_else(|| other_name.clone());
    let label = shortened(&name, LABEL_CHARS_MAX);
    let note =
        |reason: &str| format!("[The file {label:?} was not saved and cannot be downloaded: {reason}.]");
    let bytes = match part["data"].as_str().or(part["blob"].as_str()) {
        Some(encoded) => {
            // Some encoders break lines, or leave out the padding.
            let encoded: String = encoded.split_ascii_whitespace().collect();
            let decoded = STANDARD_NO_PAD.decode(encoded.trim_end_matches('='));
            decoded.map_err(|_| note("the server sent invalid Base64"))?
        }
        None => part["text"].as_str().unwrap_or_default().as_bytes().to_vec(),
    };
    let file = ProducedFile {
        name,
        other_name,
        media_type: media_type.to_string(),
        bytes: bytes.into(),
    };
    match tokio::time::timeout(STORE_TIMEOUT, file_store.keep(file, conversation, principal)).await {
        Ok(stored) => stored.map_err(|problem| note(&problem.detail)),
        Err(_) => Err(note("storing it took too long")),
    }
}

/// The object with the content of a block that is a file. An embedded text is one if its address names a file.
fn file_part(block: &Value) -> Option<&Value> {
    let resource = &block["resource"];
    match block["type"].as_str()? {
        "image" | "audio" if block["data"].is_string() => Some(block),
        "resource" if resource["blob"].is_string() => Some(resource),
        "resource" if resource["text"].is_string() && name_in_uri(resource).is_some() => Some(resource),
        _ => None,
    }
}

/// The last segment of the address, if it has a known extension or the address is that of a file.
fn name_in_uri(part: &Value) -> Option<String> {
    let address = part["uri"].as_str()?.split(['?', '#']).next()?;
    let segment = address.rsplit('/').next()?;
    let name = percent_decode_str(segment).decode_utf8_lossy().into_owned();
    let is_file = address.starts_with("file:") || !mime_guess::from_path(&name).is_empty();
    (is_file && !name.is_empty()).then_some(name)
}

/// The usual extension of files of this type.
fn extension(media_type: &Mime) -> &'static str {
    let known = mime_guess::get_mime_extensions_str(media_type.essence_str()).unwrap_or_default();
    match media_type.essence_str() {
        // These types have many extensions, and none is their subtype.
        "text/plain" => "txt",
        "audio/mpeg" => "mp3",
        "application/octet-stream" => "bin",
        _ => {
            let subtype = media_type.subtype().as_str();
            let usual = known.iter().find(|extension| **extension == subtype);
            usual.or(known.first()).copied().unwrap_or("bin")
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn names_come_from_addresses_and_types() {
        let name = |uri: &str| name_in_uri(&json!({ "uri": uri }));
        assert_eq!(
            name("https://example.com/a/Q1%20plan.pdf?v=2").unwrap(),
            "Q1 plan.pdf"
        );
        assert_eq!(name("file:///src/Makefile").unwrap(), "Makefile");
        assert_eq!(name("notes://entries/7"), None);
        for (media_type, expected) in [
            ("image/jpeg", "jpeg"),
            ("image/svg+xml", "svg"),
            ("text/plain; charset=utf-8", "txt"),
            ("application/x-unheard-of", "bin"),
        ] {
            assert_eq!(extension(&media_type.parse().unwrap()), expected);
        }
    }
}
