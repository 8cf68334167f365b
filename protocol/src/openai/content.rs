//! What a message of a chat holds: a text, or parts, among which pictures and files.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::Value;

use super::question::Unsupported;

/// An image or file in a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SentFile {
    /// File name.
    pub name: String,
    /// Media type that the client declares.
    pub media_type: Option<String>,
    /// Content of the file.
    pub bytes: Vec<u8>,
}

impl SentFile {
    /// A text file.
    pub fn text(name: &str, text: &str) -> Self {
        Self {
            name: name.to_owned(),
            media_type: Some("text/plain".to_owned()),
            bytes: text.as_bytes().to_vec(),
        }
    }
}

/// The text of a message, one line for each text part; `None` if it has no text. `param` is the path of the content in
/// the request.
///
/// # Errors
/// If the type of a part is not supported.
pub fn text_of(param: &str, content: &Value) -> Result<String, Unsupported> {
    match content {
        Value::Null => Ok(String::new()),
        Value::String(text) => Ok(text.clone()),
        Value::Array(parts) => {
            let texts = parts.iter().enumerate().map(|(at, part)| {
                let text = part.get("text").and_then(Value::as_str);
                match (type_of(part), text) {
                    ("text" | "input_text" | "output_text", Some(text)) => Ok(Some(text)),
                    ("refusal" | "image_url" | "file" | "input_image" | "input_file", _) => Ok(None),
                    (kind, _) => {
                        let reason = format!(
                            "content of the type {kind:?} is not supported; use text, images or files"
                        );
                        Err(Unsupported::new(format!("{param}[{at}]"), reason))
                    }
                }
            });
            let texts: Vec<&str> = texts.filter_map(Result::transpose).collect::<Result<_, _>>()?;
            Ok(texts.join("\n"))
        }
        _ => Err(Unsupported::new(
            param,
            "the content must be a string or a list of parts",
        )),
    }
}

/// The images and files of a message.
///
/// # Errors
/// If the message refers to a file by URL: Troupe does not download files for clients.
pub fn files_of(param: &str, content: &Value) -> Result<Vec<SentFile>, Unsupported> {
    let parts = content.as_array().map(Vec::as_slice).unwrap_or_default();
    let files = parts.iter().enumerate().filter_map(|(at, part)| {
        let text = |pointer: &str| part.pointer(pointer).and_then(Value::as_str);
        let (member, url, name) = match type_of(part) {
            "image_url" => ("image_url.url", text("/image_url/url"), None),
            "input_image" => ("image_url", text("/image_url"), None),
            "file" => ("file.file_data", text("/file/file_data"), text("/file/filename")),
            "input_file" => ("file_data", text("/file_data"), text("/filename")),
            _ => return None,
        };
        let file = url.and_then(|url| sent_file(url, name));
        Some(file.ok_or_else(|| {
            let reason = "Troupe does not fetch files from URLs; send the content as a data URL, such as \
                data:image/png;base64,…";
            Unsupported::new(format!("{param}[{at}].{member}"), reason)
        }))
    });
    files.collect()
}

fn type_of(part: &Value) -> &str {
    part.get("type").and_then(Value::as_str).unwrap_or_default()
}

/// The file in a data URL (RFC 2397) in Base64, which is the form that all clients use.
fn sent_file(url: &str, name: Option<&str>) -> Option<SentFile> {
    let (head, data) = url.strip_prefix("data:")?.split_once(',')?;
    let media_type = crate::media_type::essence(head.strip_suffix(";base64")?);
    let bytes = BASE64
        .decode(data.trim())
        .ok()
        .filter(|bytes| !bytes.is_empty())?;
    let extension: String = media_type
        .rsplit('/')
        .next()
        .unwrap_or_default()
        .chars()
        .filter(char::is_ascii_alphanumeric)
        .collect();
    let kind = if media_type.starts_with("image/") {
        "image"
    } else {
        "file"
    };
    Some(SentFile {
        name: name.map_or_else(|| format!("{kind}.{extension}"), str::to_owned),
        media_type: (!media_type.is_empty()).then_some(media_type),
        bytes,
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn pictures_and_files_come_with_what_is_said() {
        let content = json!([
            {"type": "text", "text": "what do"}, {"type": "text", "text": "these say?"},
            {"type": "image_url", "image_url": {"url": "data:image/png;base64,AQID", "detail": "low"}},
            {"type": "file", "file": {"filename": "a b.pdf", "file_data": "data:application/pdf;base64,BAU="}}]);
        assert_eq!(text_of("content", &content).unwrap(), "what do\nthese say?");
        let file = |name: &str, media_type: &str, bytes: &[u8]| SentFile {
            name: name.to_owned(),
            media_type: Some(media_type.to_owned()),
            bytes: bytes.to_vec(),
        };
        assert_eq!(
            files_of("content", &content).unwrap(),
            [
                file("image.png", "image/png", &[1, 2, 3]),
                file("a b.pdf", "application/pdf", &[4, 5])
            ]
        );
        assert_eq!(files_of("content", &json!("no parts")).unwrap(), []);
        let content = json!([
            {"type": "input_text", "text": "what do these say?"},
            {"type": "input_image", "image_url": "data:image/png;base64,AQID"},
            {"type": "input_file", "filename": "a b.pdf", "file_data": "data:application/pdf;base64,BAU="},
            {"type": "input_file", "file_data": "data:application/pdf;base64,BAU="}]);
        assert_eq!(text_of("content", &content).unwrap(), "what do these say?");
        let files = files_of("content", &content).unwrap();
        assert_eq!(files[1], file("a b.pdf", "application/pdf", &[4, 5]));
        assert_eq!(files[2].name, "file.pdf");
    }

    #[test]
    fn what_would_have_to_be_fetched_is_refused_where_it_stands() {
        let cases = [
            (
                json!({"type": "image_url", "image_url": {"url": "https://example.com/a.png"}}),
                "image_url.url",
            ),
            (
                json!({"type": "image_url", "image_url": {"url": "data:image/png;base64,???"}}),
                "image_url.url",
            ),
            (
                json!({"type": "image_url", "image_url": {"url": "data:image/png;base64,"}}),
                "image_url.url",
            ),
            (
                json!({"type": "file", "file": {"file_id": "file-1"}}),
                "file.file_data",
            ),
            (
                json!({"type": "input_file", "file_url": "https://example.com/a.pdf"}),
                "file_data",
            ),
        ];
        for (part, member) in cases {
            let refused = files_of("content", &json!([{"type": "text", "text": "this"}, part])).unwrap_err();
            assert_eq!(refused.param, format!("content[1].{member}"));
        }
        let sound = json!([{"type": "input_audio", "input_audio": {"data": ""}}]);
        assert_eq!(text_of("content", &sound).unwrap_err().param, "content[0]");
    }
}
