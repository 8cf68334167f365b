//! How a session is set.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::known_fields::stated;

/// Sample rate of all audio in a session.
pub const SAMPLE_RATE_HZ: u32 = 24_000;

/// Modality of responses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Modality {
    /// Text.
    Text,
    /// Speech with a transcript.
    Audio,
}

/// A session as returned to clients.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Session {
    /// `realtime`
    #[serde(rename = "type")]
    pub kind: &'static str,
    /// `realtime.session`
    pub object: &'static str,
    /// `sess_…`
    pub id: String,
    /// The model.
    pub model: String,
    /// `[text]` or `[audio]`.
    pub output_modalities: [Modality; 1],
    /// Instructions from the client, returned unchanged. They have no effect.
    pub instructions: String,
    /// Client-side functions, which are not supported: always empty.
    pub tools: [Value; 0],
    /// `auto`
    pub tool_choice: &'static str,
    /// `inf`
    pub max_output_tokens: &'static str,
    /// Audio settings.
    pub audio: Audio,
}

/// Audio settings of both directions.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Audio {
    /// Settings of the client's audio.
    pub input: AudioInput,
    /// Settings of the audio for the client.
    pub output: AudioOutput,
}

/// Settings of the client's audio.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct AudioInput {
    /// Audio format.
    pub format: AudioFormat,
    /// Transcription settings.
    pub transcription: Option<Value>,
    /// `null`, because the speech recognition does not need noise reduction.
    pub noise_reduction: Option<Value>,
    /// Detection of the end of a turn; absent if the client ends each turn itself.
    pub turn_detection: Option<TurnDetection>,
}

/// Settings of the audio for the client.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct AudioOutput {
    /// Audio format.
    pub format: AudioFormat,
    /// Name of the voice.
    pub voice: String,
    /// Speed; 1 is normal.
    pub speed: f32,
}

/// Audio format: 16-bit little-endian samples, mono.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AudioFormat {
    /// `audio/pcm`
    #[serde(rename = "type")]
    pub kind: String,
    /// 24,000
    #[serde(default = "sample_rate")]
    pub rate: u32,
}

const fn sample_rate() -> u32 {
    SAMPLE_RATE_HZ
}

impl Default for AudioFormat {
    fn default() -> Self {
        Self {
            kind: "audio/pcm".to_owned(),
            rate: SAMPLE_RATE_HZ,
        }
    }
}

/// Detection of the end of a turn by silence.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TurnDetection {
    /// `server_vad`. `semantic_vad` has the same effect.
    #[serde(rename = "type")]
    pub kind: String,
    /// Minimum probability from which audio counts as speech, 0 to 1.
    pub threshold: f32,
    /// Length of the audio before the speech that is included, in milliseconds.
    pub prefix_padding_ms: u32,
    /// Length of the silence that ends a turn, in milliseconds.
    pub silence_duration_ms: u32,
    /// Whether a response follows automatically.
    pub create_response: bool,
    /// Whether speech interrupts the current response.
    pub interrupt_response: bool,
}

impl Default for TurnDetection {
    fn default() -> Self {
        Self {
            kind: "server_vad".to_owned(),
            threshold: 0.5,
            prefix_padding_ms: 300,
            silence_duration_ms: 500,
            create_response: true,
            interrupt_response: true,
        }
    }
}

/// Changes to a session. Other members are ignored.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct SessionChange {
    /// `realtime`. `transcription` is not supported.
    #[serde(rename = "type")]
    pub kind: Option<String>,
    /// Model of the session, which cannot be changed.
    pub model: Option<String>,
    /// Modality of responses.
    pub output_modalities: Option<Vec<Modality>>,
    /// Instructions, which are stored and returned, but have no effect.
    pub instructions: Option<String>,
    /// Client-side functions, which are not supported.
    pub tools: Option<Vec<Value>>,
    /// Whether the model must call a function.
    pub tool_choice: Option<Value>,
    /// Changes to the audio settings.
    pub audio: AudioChange,
}

/// Changes to the audio settings.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct AudioChange {
    /// Changes to the client's audio.
    pub input: AudioInputChange,
    /// Changes to the audio for the client.
    pub output: AudioOutputChange,
}

/// Changes to the settings of the client's audio.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct AudioInputChange {
    /// Audio format.
    pub format: Option<AudioFormat>,
    /// Transcription settings.
    #[serde(deserialize_with = "stated")]
    pub transcription: Option<Option<Value>>,
    /// Detection of the end of a turn; `null` if the client ends each turn itself.
    #[serde(deserialize_with = "stated")]
    pub turn_detection: Option<Option<TurnDetection>>,
}

/// Changes to the settings of the audio for the client.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct AudioOutputChange {
    /// Audio format.
    pub format: Option<AudioFormat>,
    /// Voice: a name, or an object with an `id`.
    pub voice: Option<Value>,
    /// Speed from 0.25 to 1.5.
    pub speed: Option<f32>,
}
