//! Speech from text, `/v1/audio/speech`: generated and sent sentence by sentence.

use axum::{
    body::Body,
    extract::State,
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use futures::stream;
use http::{HeaderValue, header};
use troupe_edge::{ApiJson, Caller};
use troupe_multimodal::speech::kokoro::Voice;
use troupe_multimodal::speech::sound::mp3::Mp3File;
use troupe_multimodal::speech::sound::opus::OpusFile;
use troupe_multimodal::speech::sound::{SPOKEN_HZ, pcm};
use troupe_multimodal::speech::{Priority, Speech, sentences};
use troupe_protocol::{error::Code, openai::audio::SpeechRequest};
use troupe_runtime::blocking;

use super::{
    error::{HandlerResult, OpenAiRefusal},
    voices,
};
use crate::state::OpenAiState;

/// Longest text of a request.
const INPUT_BYTES_MAX: usize = 32 * 1024;
/// Speeds of speech.
const SPEED: std::ops::RangeInclusive<f32> = 0.25..=4.0;

/// Speaks a text. The audio is sent while it is generated.
pub async fn speak(
    State(state): State<OpenAiState>,
    caller: Caller,
    ApiJson(request): ApiJson<SpeechRequest>,
) -> HandlerResult<Response> {
    let voice = voices::of(&request.model, request.voice.as_ref(), voices::has_kokoro(&state))?;
    let length = request.input.len();
    if request.input.trim().is_empty() || length > INPUT_BYTES_MAX {
        let reason = format!("must be a text of 1 to {INPUT_BYTES_MAX} bytes, not {length}");
        return Err(OpenAiRefusal::at("input", reason));
    }
    let speed = request.speed.unwrap_or(1.0);
    if !SPEED.contains(&speed) {
        let reason = format!("must be {} to {}, not {speed}", SPEED.start(), SPEED.end());
        return Err(OpenAiRefusal::at("speed", reason));
    }
    if request.stream_format.is_some_and(|format| format != "audio") {
        return Err(OpenAiRefusal::at(
            "stream_format",
            "must be \"audio\", because speech is streamed as raw audio",
        ));
    }
    let format = match request.response_format.as_deref() {
        Some(format) => format,
        None if voices::is_alias(&request.model) => "mp3", // as OpenAI's own models answer
        None => "wav",
    };
    let (content_type, header, encoder) = match format {
        "wav" => ("audio/wav", pcm::wav_header(SPOKEN_HZ, None), AudioEncoder::Pcm),
        "pcm" => ("audio/pcm", Vec::new(), AudioEncoder::Pcm),
        "mp3" => {
            let file = Box::new(Mp3File::new(SPOKEN_HZ));
            ("audio/mpeg", Vec::new(), AudioEncoder::Mp3(file))
        }
        "opus" => {
            let file = OpusFile::new(SPOKEN_HZ).map_err(not_encoded)?;
            ("audio/ogg", Vec::new(), AudioEncoder::Opus(Box::new(file)))
        }
        other => {
            let reason = format!("must be mp3, wav, opus or pcm (24 kHz, 16 bits, mono), not {other:?}");
            return Err(OpenAiRefusal::at("response_format", reason));
        }
    };
    let mut saying = SpeechStream {
        speech: state.speech.clone(),
        caller,
        sentences: sentences::of(&request.input).into_iter(),
        voice,
        speed,
        encoder: Some(encoder),
    };
    // What cannot be said at all is refused before the answer begins.
    let mut first = header;
    first.extend(saying.next().await?.unwrap_or_default());
    let rest = stream::unfold(saying, |mut saying| async move {
        match saying.next().await {
            Ok(sound) => Some((Ok(Bytes::from(sound?)), saying)),
            Err(refusal) => Some((Err(std::io::Error::other(refusal.body().error.message)), saying)),
        }
    });
    let first = stream::iter([Ok::<_, std::io::Error>(Bytes::from(first))]);
    let body = Body::from_stream(futures::StreamExt::chain(first, rest));
    let content_type = HeaderValue::from_static(content_type);
    Ok(([(header::CONTENT_TYPE, content_type)], body).into_response())
}

/// The format of the audio.
enum AudioEncoder {
    /// 16-bit samples.
    Pcm,
    Opus(Box<OpusFile>),
    Mp3(Box<Mp3File>),
}

impl AudioEncoder {
    fn write(&mut self, samples: &[f32]) -> Result<Vec<u8>, String> {
        match self {
            Self::Pcm => Ok(pcm::encode(samples)),
            Self::Opus(file) => file.write(samples).map_err(|error| error.to_string()),
            Self::Mp3(file) => file.write(samples).map_err(|error| error.to_string()),
        }
    }

    fn finish(self) -> Result<Vec<u8>, String> {
        match self {
            Self::Pcm => Ok(Vec::new()),
            Self::Opus(file) => file.finish().map_err(|error| error.to_string()),
            Self::Mp3(file) => Ok(file.finish()),
        }
    }
}

struct SpeechStream {
    speech: Speech,
    caller: Caller,
    sentences: std::vec::IntoIter<String>,
    voice: Option<Voice>,
    speed: f32,
    /// Nothing after the end.
    encoder: Option<AudioEncoder>,
}

impl SpeechStream {
    /// The audio of the next sentence; after the last one, the end of the file, then nothing.
    async fn next(&mut self) -> HandlerResult<Option<Vec<u8>>> {
        let Some(sentence) = self.sentences.next() else {
            let end = self.encoder.take().map(AudioEncoder::finish);
            return end.transpose().map_err(not_encoded);
        };
        let said = self
            .speech
            .say(sentence, self.voice, self.speed, Priority::Live)
            .await
            .map_err(|error| OpenAiRefusal::of_speech(error, &self.caller))?;
        let Some(mut encoder) = self.encoder.take() else {
            return Ok(None);
        };
        // Encoding a long sentence would block other requests on this thread.
        let written = blocking(move || {
            let written = encoder.write(&said);
            written.map(|written| (encoder, written))
        });
        let (encoder, written) = written.await.map_err(not_encoded)?.map_err(not_encoded)?;
        self.encoder = Some(encoder);
        Ok(Some(written))
    }
}

fn not_encoded(error: impl std::fmt::Display) -> OpenAiRefusal {
    OpenAiRefusal::new(Code::Internal, format!("cannot encode the audio: {error}"))
}
