//! Silero: voice activity detection. Blocking.
//!
//! The model looks at frames of 32 ms, each with the end of the one before, and remembers in between. What it remembers is
//! kept by the caller ([`DetectorState`]), so that one model serves all callers.
//!
//! Source: `silero_vad` 6.2.3, `sequence_vad.py`.

use ort::inputs;
use ort::session::Session;
use ort::value::Tensor;
use serde::{Deserialize, Serialize};

use crate::files::InstalledModel;
use crate::files::SILERO;
use crate::onnx::{ModelError, session};

/// Samples of a frame at [`HEARD_HZ`](super::sound::HEARD_HZ).
pub const FRAME_SAMPLES: usize = 512;
/// Samples of the frame before that are looked at again.
const CONTEXT_SAMPLES: usize = 64;
/// Numbers in each half of the memory.
const MEMORY: usize = 128;
/// Frames that are looked at in one run: 16 s.
const FRAMES_MAX: usize = 512;

/// What the model remembers of a sound.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DetectorState {
    hidden: Vec<f32>,
    cell: Vec<f32>,
    context: Vec<f32>,
}

impl Default for DetectorState {
    fn default() -> Self {
        Self {
            hidden: vec![0.0; MEMORY],
            cell: vec![0.0; MEMORY],
            context: vec![0.0; CONTEXT_SAMPLES],
        }
    }
}

/// The loaded model: 1.2 MB.
pub struct VoiceDetector(Session);

impl VoiceDetector {
    pub fn load(found: &InstalledModel) -> Result<Self, ModelError> {
        session(&found.runtime, &found.file(SILERO.files[0])).map(Self)
    }

    /// How likely each frame is speech, 0 to 1. The last frame is filled up with silence.
    pub fn look(&mut self, memory: &mut DetectorState, samples: &[f32]) -> Result<Vec<f32>, ModelError> {
        let mut found = Vec::with_capacity(samples.len().div_ceil(FRAME_SAMPLES));
        for block in samples.chunks(FRAMES_MAX * FRAME_SAMPLES) {
            let probabilities = self.run(memory, block);
            found.extend(probabilities.map_err(|error| ModelError::Run(error.to_string()))?);
        }
        Ok(found)
    }

    fn run(&mut self, memory: &mut DetectorState, samples: &[f32]) -> Result<Vec<f32>, ort::Error> {
        let frames = samples.len().div_ceil(FRAME_SAMPLES);
        let mut input = Vec::with_capacity(frames * (CONTEXT_SAMPLES + FRAME_SAMPLES));
        for frame in samples.chunks(FRAME_SAMPLES) {
            input.extend_from_slice(&memory.context);
            input.extend_from_slice(frame);
            input.resize(input.len() + FRAME_SAMPLES - frame.len(), 0.0);
            memory
                .context
                .copy_from_slice(&input[input.len() - CONTEXT_SAMPLES..]);
        }
        let remembered = |half: &Vec<f32>| Tensor::from_array(([1_usize, 1, MEMORY], half.clone()));
        let outputs = self.0.run(inputs![
            "input" => Tensor::from_array(([frames, CONTEXT_SAMPLES + FRAME_SAMPLES], input))?,
            "h" => remembered(&memory.hidden)?,
            "c" => remembered(&memory.cell)?,
        ])?;
        memory.hidden = outputs["hn"].try_extract_tensor::<f32>()?.1.to_vec();
        memory.cell = outputs["cn"].try_extract_tensor::<f32>()?.1.to_vec();
        Ok(outputs["speech_probs"].try_extract_tensor::<f32>()?.1.to_vec())
    }
}
