//! Transcripts of audio files, `/v1/audio/transcriptions`.

use std::{convert::Infallible, fmt::Write, str::FromStr};

use axum::{
    Json,
    extract::{Request, State},
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use futures::stream;
use http::header;
use multer::Multipart;
use strum::VariantNames;
use troupe_edge::Caller;
use troupe_edge::body::{BodyLimits, read_body_of};
use troupe_multimodal::speech::Transcript;
use troupe_multimodal::speech::language::{Language, LanguageHint};
use troupe_protocol::{
    error::Code,
    openai::audio::{Segment, TranscriptFormat, Transcription, TranscriptionUsage, VerboseTranscription},
};

use super::{
    error::{HandlerResult, OpenAiRefusal},
    models,
};
use crate::state::OpenAiState;

/// Largest request, unless `edge.body_bytes_max` is larger: 20 minutes of uncompressed speech at 16 kHz. OpenAI accepts 25 MiB.
const REQUEST_BYTES_MAX: usize = 48 * 1024 * 1024;
/// Maximum length of a form field other than the file.
const FIELD_BYTES_MAX: usize = 4 * 1024;

/// Transcribes a file.
pub async fn transcribe(
    State(state): State<OpenAiState>,
    caller: Caller,
    request: Request,
) -> HandlerResult<Response> {
    let (parts, body) = request.into_parts();
    let content_type = parts
        .headers
        .get(header::CONTENT_TYPE)
        .and_then(|given| given.to_str().ok());
    let boundary = multer::parse_boundary(content_type.unwrap_or_default()).map_err(|_| {
        let detail = "send the file as multipart/form-data, in the field `file`";
        OpenAiRefusal::new(Code::UnsupportedMediaType, detail)
    })?;
    let edge = &state.config.edge;
    let limits = BodyLimits {
        bytes_max: edge.body_bytes_max.count().max(REQUEST_BYTES_MAX),
        timeout: edge.body_timeout_ms.millis(),
        timeout_setting: "edge.body_timeout_ms",
        because: "compress the audio or send it in parts",
        budget: &state.bodies,
    };
    let body = read_body_of(&parts.headers, body, Some(&caller.principal), &limits).await?;
    let form = TranscriptionForm::read(body.shared(), boundary).await?;
    let Some(model) = models::transcription(&state, &form.model) else {
        let model = &form.model;
        let those = [models::TRANSCRIPTION, models::WIDER_TRANSCRIPTION];
        let reason = format!("must be {}, not {model:?}", those.join(" or "));
        return Err(OpenAiRefusal::at("model", reason));
    };
    let spoken = match form.language {
        Some(language) => LanguageHint::In(language),
        None if model == models::WIDER_TRANSCRIPTION => LanguageHint::Any,
        None => LanguageHint::Usual,
    };
    let transcript = state.speech.transcribe_file(form.file, spoken).await;
    let transcript = transcript.map_err(|error| OpenAiRefusal::of_speech(error, &caller))?;
    Ok(written(&transcript, form.format))
}

/// The parameters of a request for a transcript.
#[derive(Debug)]
struct TranscriptionForm {
    file: Bytes,
    model: String,
    format: TranscriptFormat,
    language: Option<Language>,
}

impl TranscriptionForm {
    async fn read(body: Bytes, boundary: String) -> HandlerResult<Self> {
        let mut fields = Multipart::new(stream::iter([Ok::<_, Infallible>(body)]), boundary);
        let mut file = None;
        let mut model = None;
        let mut language = None;
        let mut format = TranscriptFormat::default();
        while let Some(field) = fields.next_field().await.map_err(|error| broken(&error))? {
            let name = field.name().unwrap_or_default().to_owned();
            let content = field.bytes().await.map_err(|error| broken(&error))?;
            if name == "file" {
                file = Some(content);
                continue;
            }
            if content.len() > FIELD_BYTES_MAX {
                let reason = format!("has {} bytes; the limit is {FIELD_BYTES_MAX}", content.len());
                return Err(OpenAiRefusal::at(name, reason));
            }
            let text = String::from_utf8_lossy(&content).into_owned();
            match name.as_str() {
                "model" => model = Some(text),
                "response_format" => {
                    format = TranscriptFormat::from_str(&text).map_err(|_| {
                        let reason = format!(
                            "must be one of {}, not {text:?}",
                            TranscriptFormat::VARIANTS.join(", ")
                        );
                        OpenAiRefusal::at("response_format", reason)
                    })?;
                }
                "language" if !text.is_empty() => {
                    let stated = text.parse::<Language>();
                    let reason = "must be a language code of two or three letters, such as \"en\"";
                    language = Some(stated.map_err(|_| OpenAiRefusal::at("language", reason))?);
                }
                _ => {} // prompt, temperature and others have no effect on the model
            }
        }
        Ok(Self {
            file: file.ok_or_else(|| OpenAiRefusal::at("file", "is missing"))?,
            model: model.ok_or_else(|| OpenAiRefusal::at("model", "is missing"))?,
            format,
            language,
        })
    }
}

fn broken(error: &multer::Error) -> OpenAiRefusal {
    OpenAiRefusal::new(Code::InvalidField, format!("invalid form data: {error}"))
}

fn written(transcript: &Transcript, format: TranscriptFormat) -> Response {
    let text = transcript.text.clone();
    match format {
        TranscriptFormat::Json => Json(Transcription {
            text,
            usage: TranscriptionUsage {
                kind: "duration".to_owned(),
                seconds: transcript.seconds,
            },
        })
        .into_response(),
        TranscriptFormat::VerboseJson => {
            let segment = |(id, part): (u32, &troupe_multimodal::speech::SaidPart)| Segment {
                id,
                start: part.seconds.start,
                end: part.seconds.end,
                text: part.text.clone(),
                statistics: Default::default(),
            };
            Json(VerboseTranscription {
                task: "transcribe".to_owned(),
                language: transcript.language.clone().unwrap_or_default(),
                duration: transcript.seconds,
                text,
                segments: (0..).zip(&transcript.parts).map(segment).collect(),
            })
            .into_response()
        }
        TranscriptFormat::Text => format!("{text}\n").into_response(),
        TranscriptFormat::Srt => subtitles(transcript, ',').into_response(),
        TranscriptFormat::Vtt => format!("WEBVTT\n\n{}", subtitles(transcript, '.')).into_response(),
    }
}

fn subtitles(transcript: &Transcript, point: char) -> String {
    let mut lines = String::new();
    for (number, part) in (1..).zip(&transcript.parts) {
        let [start, end] = [part.seconds.start, part.seconds.end].map(|seconds| clock(seconds, point));
        let _ = write!(lines, "{number}\n{start} --> {end}\n{}\n\n", part.text);
    }
    lines
}

fn clock(seconds: f32, point: char) -> String {
    let ms = (seconds * 1_000.0).round() as u64;
    let hours = ms / 3_600_000;
    let minutes = ms / 60_000 % 60;
    format!(
        "{hours:02}:{minutes:02}:{:02}{point}{:03}",
        ms / 1_000 % 60,
        ms % 1_000
    )
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_multimodal::speech::SaidPart;

    use super::*;

    #[test]
    fn subtitles_have_the_times_of_what_is_said() {
        let part = |start: f32, end: f32, text: &str| SaidPart {
            seconds: start..end,
            text: text.to_owned(),
        };
        let transcript = Transcript {
            parts: vec![
                part(0.5, 2.0, "It is noon."),
                part(3_661.25, 3_662.0, "Good night."),
            ],
            ..Transcript::default()
        };
        let expected = "1\n00:00:00,500 --> 00:00:02,000\nIt is noon.\n\n2\n01:01:01,250 --> 01:01:02,000\nGood night.\n\n";
        assert_eq!(subtitles(&transcript, ','), expected);
    }

    #[tokio::test]
    async fn incomplete_forms_name_the_missing_field() {
        let form = async |fields: &[(&str, &str)]| {
            let part = |(name, value): &(&str, &str)| {
                format!("--X\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n")
            };
            let body: String = fields.iter().map(part).chain(["--X--\r\n".to_owned()]).collect();
            TranscriptionForm::read(body.into(), "X".to_owned()).await
        };
        let whole = [
            ("model", "m"),
            ("file", "f"),
            ("response_format", "srt"),
            ("language", "en"),
        ];
        let read = form(&whole).await.unwrap();
        assert_eq!(
            (&*read.file, read.format),
            (b"f".as_slice(), TranscriptFormat::Srt)
        );
        let cases: [(&[(&str, &str)], &str); 3] = [
            (&whole[..1], "file"),
            (&whole[1..], "model"),
            (&[("response_format", "mp3")], "response_format"),
        ];
        for (fields, param) in cases {
            let error = form(fields).await.unwrap_err().body().error;
            assert_eq!(error.param.as_deref(), Some(param), "{}", error.message);
        }
    }
}
