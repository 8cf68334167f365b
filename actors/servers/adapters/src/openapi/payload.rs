//! A body as a service takes it. Pure.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE};
use percent_encoding::percent_decode_str;
use reqwest::RequestBuilder;
use reqwest::header::CONTENT_TYPE;
use reqwest::multipart::{Form, Part};
use serde_json::{Map, Value};

use super::body::{BodyFormat, FormField, OperationBody};
use super::style::{ParameterStyle, text_of};

const ANY_BYTES: &str = "application/octet-stream";

/// Adds the body to a request. `Err` describes the invalid argument.
pub(super) fn with_body(
    request: RequestBuilder,
    body: &OperationBody,
    media_type: &str,
    value: &Value,
) -> Result<RequestBuilder, String> {
    let bytes = match body.format {
        BodyFormat::Multipart => return Ok(request.multipart(multipart(body, value)?)),
        BodyFormat::Json => value.to_string().into_bytes(),
        BodyFormat::Form => form(body, value)?.into_bytes(),
        BodyFormat::Bytes => UploadedFile::read(&body.argument, value)?.bytes,
        BodyFormat::Text => text_of(value).into_bytes(),
    };
    Ok(request.header(CONTENT_TYPE, media_type).body(bytes))
}

fn members<'a>(body: &OperationBody, value: &'a Value) -> Result<&'a Map<String, Value>, String> {
    let members = value.as_object();
    members.ok_or_else(|| {
        format!(
            "the argument `{}` must be an object with the fields of the form",
            body.argument
        )
    })
}

fn form(body: &OperationBody, value: &Value) -> Result<String, String> {
    let mut pairs = Vec::new();
    for (name, value) in members(body, value)?.iter().filter(|(_, value)| !value.is_null()) {
        let style = body.fields.get(name).and_then(|field| field.style);
        pairs.extend(match (style, value) {
            (Some(style), value) => style.pairs(name, value),
            // An object is JSON unless the document says otherwise.
            (None, Value::Object(_)) => ParameterStyle::FORM.pairs(name, &value.to_string().into()),
            (None, value) => ParameterStyle::FORM.pairs(name, value),
        });
    }
    let pairs: Vec<String> = pairs
        .into_iter()
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    Ok(pairs.join("&"))
}

fn multipart(body: &OperationBody, value: &Value) -> Result<Form, String> {
    let mut form = Form::new();
    let usual = FormField::default();
    for (name, value) in members(body, value)? {
        let field = body.fields.get(name).unwrap_or(&usual);
        let values = match value {
            Value::Array(items) => items.as_slice(),
            value => std::slice::from_ref(value),
        };
        for value in values.iter().filter(|value| !value.is_null()) {
            let part = if field.is_bytes {
                let file = UploadedFile::read(name, value)?;
                let media_type = file.media_type.or_else(|| field.media_type.clone());
                // Services tell files from fields by their file names.
                let part = Part::bytes(file.bytes).file_name(file.name.unwrap_or_else(|| name.clone()));
                (part, Some(media_type.unwrap_or_else(|| ANY_BYTES.to_owned())))
            } else {
                let json = (value.is_object() || value.is_array()).then(|| "application/json".to_owned());
                (Part::text(text_of(value)), field.media_type.clone().or(json))
            };
            let part = match part {
                (part, Some(media_type)) => part.mime_str(&media_type).map_err(|error| {
                    format!("the media type of the form field `{name}` is invalid ({error})")
                })?,
                (part, None) => part,
            };
            form = form.part(name.clone(), part);
        }
    }
    Ok(form)
}

/// Bytes as a caller gives them.
struct UploadedFile {
    bytes: Vec<u8>,
    name: Option<String>,
    media_type: Option<String>,
}

impl UploadedFile {
    /// Reads Base64 or a data URL.
    fn read(argument: &str, value: &Value) -> Result<Self, String> {
        let invalid = || format!("the argument `{argument}` must be valid Base64 or a data URL");
        let text = value.as_str().ok_or_else(invalid)?.trim();
        let Some((head, data)) = text.strip_prefix("data:").and_then(|rest| rest.split_once(',')) else {
            return Ok(Self {
                bytes: base64_of(text).ok_or_else(invalid)?,
                name: None,
                media_type: None,
            });
        };
        let mut parts = head.split(';');
        let media_type = parts.next().filter(|media_type| media_type.contains('/'));
        let mut name = None;
        let mut is_base64 = false;
        for part in parts {
            is_base64 |= part.eq_ignore_ascii_case("base64");
            if let Some(("name" | "filename", value)) = part.split_once('=') {
                name = Some(percent_decode_str(value).decode_utf8_lossy().into_owned());
            }
        }
        let bytes = if is_base64 {
            base64_of(data).ok_or_else(invalid)?
        } else {
            percent_decode_str(data).collect()
        };
        Ok(Self {
            bytes,
            name,
            media_type: media_type.map(str::to_owned),
        })
    }
}

fn base64_of(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text).or_else(|_| URL_SAFE.decode(text)).ok()
}
