//! `POST /v1/audio/transcriptions` and `POST /v1/audio/speech`.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Format of a transcript.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, strum::EnumString, strum::VariantNames)]
#[strum(serialize_all = "snake_case")]
pub enum TranscriptFormat {
    /// JSON with the text only.
    #[default]
    Json,
    /// JSON with the text and times.
    VerboseJson,
    /// Plain text.
    Text,
    /// Subtitles in the format SRT.
    Srt,
    /// Subtitles in the format WebVTT.
    Vtt,
}

/// A transcript.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Transcription {
    /// Transcribed text.
    pub text: String,
    /// Length of the audio.
    pub usage: TranscriptionUsage,
}

/// The length of the transcribed audio.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TranscriptionUsage {
    /// `duration`
    #[serde(rename = "type")]
    pub kind: String,
    /// Length in seconds.
    pub seconds: f32,
}

/// A transcript with times.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct VerboseTranscription {
    /// `transcribe`
    pub task: String,
    /// Language, such as `en`.
    pub language: String,
    /// Length of the audio in seconds.
    pub duration: f32,
    /// Transcribed text.
    pub text: String,
    /// Parts of the transcript with their times.
    pub segments: Vec<Segment>,
}

/// A part of a transcript.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Segment {
    /// Number of the part.
    pub id: u32,
    /// Start in seconds.
    pub start: f32,
    /// End in seconds.
    pub end: f32,
    /// Transcribed text.
    pub text: String,
    /// Not measured.
    #[serde(flatten)]
    pub statistics: DecoderStatistics,
}

/// Members that OpenAI's schema requires of a segment, and without which the AI SDK refuses a transcript. Troupe leaves them
/// empty or zero.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct DecoderStatistics {
    seek: u32,
    tokens: Vec<u32>,
    temperature: f32,
    avg_logprob: f32,
    compression_ratio: f32,
    no_speech_prob: f32,
}

/// A request for speech. Other members (`instructions`, …) are ignored.
#[derive(Debug, Clone, Deserialize)]
pub struct SpeechRequest {
    /// The model.
    pub model: String,
    /// Text to speak.
    pub input: String,
    /// Voice: a name, or an object with an `id`.
    #[serde(default)]
    pub voice: Option<Value>,
    /// `wav`, `mp3`, `opus` or `pcm`. The default is `mp3` for OpenAI's model names, otherwise `wav`.
    #[serde(default)]
    pub response_format: Option<String>,
    /// Speed from 0.25 to 4; 1 is normal.
    #[serde(default)]
    pub speed: Option<f32>,
    /// `audio`
    #[serde(default)]
    pub stream_format: Option<String>,
}
