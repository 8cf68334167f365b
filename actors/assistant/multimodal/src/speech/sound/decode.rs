//! Files of all common kinds → samples. Blocking.
//!
//! What is decoded is brought to the rate of the models at once, so that a file takes 64 KB a second and no more.

use std::io::{Cursor, ErrorKind};
use std::time::{Duration, Instant};

use bytes::Bytes;
use symphonia::core::codecs::audio::well_known::{CODEC_ID_OPUS, CODEC_ID_VORBIS};
use symphonia::core::codecs::audio::{AudioCodecParameters, AudioDecoder, AudioDecoderOptions};
use symphonia::core::common::Limit;
use symphonia::core::errors::Error;
use symphonia::core::formats::probe::Hint;
use symphonia::core::formats::{FormatOptions, FormatReader, TrackType};
use symphonia::core::io::MediaSourceStream;
use symphonia::core::meta::MetadataOptions;
use symphonia::core::packet::Packet;

use super::HEARD_HZ;
use super::opus::{self, Opus};
use super::resample::Resampler;
use crate::onnx::guarded;
use crate::speech::error::SpeechError;

/// Rates that sound is recorded at, in samples of a second.
const RATES_HZ: std::ops::RangeInclusive<u32> = 4_000..=384_000;
/// Bytes of texts beside the sound that are read.
const TAG_BYTES_MAX: usize = 64 * 1024;
/// Samples of all channels that a header may declare for a packet. Decoders reserve their memory at once.
const PACKET_SAMPLES_MAX: u64 = 1 << 20;
/// Numbers in all codebooks of a Vorbis stream. The decoder limits only each one: a header of 5 KB can declare 4 GB.
const CODEBOOK_NUMBERS_MAX: u64 = 4_000_000;
/// A file that says it is longer than this says nothing about its length: it was sent while it came about.
const STATED_SECONDS_MAX: u64 = 12 * 3_600;
/// Longest work on a file, which takes seconds, unless the machine is very busy. Of one that is made for it a few megabytes
/// can take hours: each packet of an mp4 file, for one, is looked up in a table that the file brings.
const TIME_MAX: Duration = Duration::from_secs(600);

/// The sound of a file, in samples of one channel at [`HEARD_HZ`].
///
/// # Errors
/// When it is of no kind that is known here, damaged, cut off, without sound, or too long, or takes ten minutes.
pub fn decode(file: Bytes, seconds_max: u32) -> Result<Vec<f32>, SpeechError> {
    decode_at(HEARD_HZ, file, seconds_max)
}

/// The same with so many samples of a second.
///
/// # Errors
/// As [`decode`].
pub fn decode_at(rate_hz: u32, file: Bytes, seconds_max: u32) -> Result<Vec<f32>, SpeechError> {
    // The decoders are not made for whatever people send.
    let until = Instant::now() + TIME_MAX;
    let decoded = guarded(|| Ok::<_, String>(DecodeState::of(rate_hz, file, seconds_max, until)));
    decoded.map_err(|_| SpeechError::Unreadable("the file is damaged".to_owned()))?
}

struct DecodeState {
    heard: Vec<f32>,
    heard_hz: u32,
    seconds_max: u32,
    until: Instant,
    /// Packets that could not be decoded.
    damaged: usize,
}

impl DecodeState {
    fn of(heard_hz: u32, file: Bytes, seconds_max: u32, until: Instant) -> Result<Vec<f32>, SpeechError> {
        if file.is_empty() {
            return Err(SpeechError::Unreadable("the file is empty".to_owned()));
        }
        let source = MediaSourceStream::new(Box::new(Cursor::new(file)), Default::default());
        let metadata = MetadataOptions::default()
            .limit_tag_bytes(Limit::Maximum(TAG_BYTES_MAX))
            .limit_visual_bytes(Limit::Maximum(0));
        let probe = symphonia::default::get_probe();
        let mut format = probe
            .probe(&Hint::new(), source, FormatOptions::default(), metadata)
            .map_err(|error| match error {
                Error::IoError(_) | Error::Unsupported(_) => SpeechError::Unreadable(
                    "the file is incomplete, or not a WAV, AIFF, MP3, FLAC, M4A, Ogg or WebM file".to_owned(),
                ),
                error => SpeechError::Unreadable(error.to_string()),
            })?;
        let mut reading = Self {
            heard: Vec::new(),
            heard_hz,
            seconds_max,
            until,
            damaged: 0,
        };
        while reading.track(format.as_mut())? {}
        if reading.heard.is_empty() {
            Err(SpeechError::Unreadable("the file contains no audio".to_owned()))
        } else {
            Ok(reading.heard)
        }
    }

    /// Reads a track to its end; answers whether others follow it.
    fn track(&mut self, format: &mut dyn FormatReader) -> Result<bool, SpeechError> {
        let track = format.default_track(TrackType::Audio);
        let track = track.ok_or_else(|| SpeechError::Unreadable("the file contains no audio".to_owned()))?;
        let parameters = track
            .codec_params
            .as_ref()
            .and_then(|parameters| parameters.audio());
        let parameters = parameters.ok_or_else(|| {
            SpeechError::Unreadable(
                "the codec of the file is not supported; send a WAV, MP3 or FLAC file".to_owned(),
            )
        })?;
        let id = track.id;
        let stated = track.num_frames;
        let seconds_stated = stated
            .zip(parameters.sample_rate)
            .map(|(frames, rate)| frames / u64::from(rate.max(1)));
        // Browsers that send a recording in slices write its header before the length is known.
        let is_endless = stated.is_none_or(|frames| frames == 0)
            || seconds_stated.is_some_and(|seconds| seconds > STATED_SECONDS_MAX);
        let mut decoder = Decoder::of(parameters)?;
        let mut frames = 0;
        let mut resampler = None;
        let mut rate_hz = 0;
        let follows = loop {
            if Instant::now() >= self.until {
                let reason = format!(
                    "decoding took more than {} s; split the recording",
                    TIME_MAX.as_secs()
                );
                return Err(SpeechError::Unreadable(reason));
            }
            let packet = match format.next_packet() {
                Ok(Some(packet)) if packet.track_id != id => continue,
                Ok(Some(packet)) => packet,
                Ok(None) => break false,
                Err(Error::ResetRequired) => break true,
                Err(Error::IoError(error)) if error.kind() == ErrorKind::UnexpectedEof => {
                    if is_endless {
                        break false;
                    }
                    return Err(cut_off(frames, rate_hz));
                }
                Err(error) => return Err(SpeechError::Unreadable(error.to_string())),
            };
            let Some((mono, rate)) = decoder.decode(&packet)? else {
                self.damaged += 1;
                continue;
            };
            if resampler.is_none() || rate != rate_hz {
                if !RATES_HZ.contains(&rate) {
                    return Err(SpeechError::Unreadable(format!(
                        "the sample rate of {rate} Hz is not supported; use {} to {} Hz",
                        RATES_HZ.start(),
                        RATES_HZ.end()
                    )));
                }
                rate_hz = rate;
                resampler = Some(Resampler::new(rate, self.heard_hz).map_err(SpeechError::Unreadable)?);
            }
            frames += mono.len() as u64;
            // Before resampling: one packet can hold hours.
            let coming = mono.len() as u64 * u64::from(self.heard_hz) / u64::from(rate);
            if self.heard.len() as u64 + coming > u64::from(self.seconds_max) * u64::from(self.heard_hz) {
                let seconds_max = self.seconds_max;
                return Err(SpeechError::TooLong { seconds_max });
            }
            if let Some(resampler) = &mut resampler {
                resampler
                    .push(&mono, &mut self.heard)
                    .map_err(SpeechError::Unreadable)?;
            }
        };
        if let Some(resampler) = &mut resampler {
            resampler
                .finish(&mut self.heard)
                .map_err(SpeechError::Unreadable)?;
        }
        let stated = if !is_endless { stated } else { None };
        let is_cut_off = stated.is_some_and(|stated| frames + u64::from(rate_hz / 4) < stated);
        if is_cut_off && self.damaged == 0 {
            Err(cut_off(frames, rate_hz))
        } else {
            Ok(follows)
        }
    }
}

fn cut_off(frames: u64, rate_hz: u32) -> SpeechError {
    let seconds = frames as f64 / f64::from(rate_hz.max(1));
    SpeechError::Unreadable(format!("the file ends after {seconds:.1} s; send the whole file"))
}

enum Decoder {
    Known(Box<dyn AudioDecoder>),
    Opus(Box<Opus>),
}

impl Decoder {
    fn of(parameters: &AudioCodecParameters) -> Result<Self, SpeechError> {
        let channels = parameters
            .channels
            .as_ref()
            .map_or(1, |channels| channels.count());
        let frames = parameters.max_frames_per_packet.unwrap_or_default();
        let setup = parameters.extra_data.as_deref().unwrap_or_default();
        if frames.saturating_mul(channels as u64) > PACKET_SAMPLES_MAX
            || (parameters.codec == CODEC_ID_VORBIS && codebook_numbers(setup) > CODEBOOK_NUMBERS_MAX)
        {
            let reason = "the header declares impossible sizes; encode the recording again";
            return Err(SpeechError::Unreadable(reason.to_owned()));
        }
        if parameters.codec == CODEC_ID_OPUS {
            return Opus::new(channels)
                .map(|opus| Self::Opus(Box::new(opus)))
                .map_err(SpeechError::Unreadable);
        }
        let decoder =
            symphonia::default::get_codecs().make_audio_decoder(parameters, &AudioDecoderOptions::default());
        decoder
            .map(Self::Known)
            .map_err(|error| SpeechError::Unreadable(error.to_string()))
    }

    /// The samples of a packet, all channels in one, and their rate; nothing when it is damaged.
    fn decode(&mut self, packet: &Packet) -> Result<Option<(Vec<f32>, u32)>, SpeechError> {
        match self {
            Self::Opus(decoder) => {
                let channels = decoder.channels();
                let decoded = decoder.decode(&packet.data).ok();
                Ok(decoded.map(|samples| (mono(samples, channels), opus::RATE_HZ)))
            }
            Self::Known(decoder) => match decoder.decode(packet) {
                Ok(decoded) => {
                    let rate = decoded.spec().rate();
                    let channels = decoded.spec().channels().count();
                    let mut samples = Vec::new();
                    decoded.copy_to_vec_interleaved(&mut samples);
                    Ok(Some((mono(&samples, channels), rate)))
                }
                Err(Error::DecodeError(_) | Error::IoError(_)) => Ok(None),
                Err(error) => Err(SpeechError::Unreadable(error.to_string())),
            },
        }
    }
}

/// How many numbers the codebooks in these Vorbis headers declare. A codebook begins at any bit with `BCV`, its dimensions and its
/// entries (Vorbis I specification, 3.2.1).
fn codebook_numbers(headers: &[u8]) -> u64 {
    let mut window = 0_u64;
    let mut numbers = 0_u64;
    for bit in headers
        .iter()
        .flat_map(|byte| (0..8).map(move |at| (byte >> at) & 1))
    {
        window = (window >> 1) | (u64::from(bit) << 63);
        let dimensions = (window >> 24) & 0xFFFF;
        let entries = window >> 40;
        // The decoder refuses larger ones, so these are other data that look like the mark.
        if window.to_le_bytes().starts_with(b"BCV") && dimensions <= 32 && entries <= 1 << 17 {
            numbers += dimensions * entries;
        }
    }
    numbers
}

fn mono(samples: &[f32], channels: usize) -> Vec<f32> {
    let share = 1.0 / channels.max(1) as f32;
    let frames = samples.chunks_exact(channels.max(1));
    // Floating-point formats hold any value, and the resampler spreads one that is not a number.
    let sound = |sample: f32| {
        if sample.is_nan() {
            0.0
        } else {
            sample.clamp(-1.0, 1.0)
        }
    };
    frames
        .map(|frame| sound(frame.iter().sum::<f32>() * share))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::speech::sound::pcm;

    #[test]
    fn sound_comes_at_the_wanted_rate() {
        let file = Bytes::from(pcm::wav(16_000, &[0.1; 16_000]));
        let heard = decode_at(24_000, file, 60).map(|heard| heard.len());
        assert_eq!(heard, Ok(24_000));
    }

    #[test]
    fn no_file_is_worked_on_without_an_end() {
        let file = Bytes::from(pcm::wav(HEARD_HZ, &[0.1; 16_000]));
        let late = DecodeState::of(HEARD_HZ, file, 60, Instant::now()).map(|heard| heard.len());
        let expected = "decoding took more than 600 s; split the recording".to_owned();
        assert_eq!(late, Err(SpeechError::Unreadable(expected)));
    }
}
