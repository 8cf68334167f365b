//! Sound as samples of one channel between −1 and 1.
//!
//! # Layout
//! - [`decode`]: files of all common kinds → samples; [`opus`]: Opus, both ways; [`mp3`]: samples → MP3
//! - [`resample`]: from one rate to another, as it comes
//! - [`pcm`]: 16-bit samples and wav files, both ways
//!
//! Sound is decoded in Rust alone, so that a build needs only Rust and a C compiler.

pub mod decode;
pub mod mp3;
pub mod opus;
pub mod pcm;
pub mod resample;
pub(crate) mod samples;

use std::f32::consts::TAU;

/// Samples of a second that models listen to.
pub const HEARD_HZ: u32 = 16_000;
/// Samples of a second that are spoken.
pub const SPOKEN_HZ: u32 = 24_000;

/// What each sample of a frame counts, so that it begins and ends in silence (Hann's window).
pub fn window(samples: usize) -> Vec<f32> {
    let hann = |at: usize| 0.5 - 0.5 * (TAU * at as f32 / samples as f32).cos();
    (0..samples).map(hann).collect()
}
