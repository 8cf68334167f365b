//! Samples → MP3, the format that all players accept.

use rusty_mp3::{Error, Mp3Encoder, Mp3EncoderConfig};

/// Speech keeps its quality at this bit rate.
const KILOBITS_PER_SECOND: u32 = 64;

/// An MP3 file with one channel, written while the speech is generated.
pub struct Mp3File {
    encoder: Mp3Encoder,
    rate_hz: u32,
    has_header: bool,
}

impl Mp3File {
    /// A file with this sample rate: 8, 11.025, 12, 16, 22.05, 24, 32, 44.1 or 48 kHz.
    #[must_use]
    pub fn new(rate_hz: u32) -> Self {
        let config = Mp3EncoderConfig {
            bitrate_kbps: KILOBITS_PER_SECOND,
            vbr_quality: None,
        };
        Self {
            encoder: Mp3Encoder::new(config),
            rate_hz,
            has_header: false,
        }
    }

    /// Encodes samples and returns the finished part of the file.
    ///
    /// # Errors
    /// When the format does not support the sample rate.
    pub fn write(&mut self, samples: &[f32]) -> Result<Vec<u8>, Error> {
        self.encoder.push_pcm_f32(samples, 1, self.rate_hz)?;
        Ok(self.finished())
    }

    /// Returns the end of the file.
    #[must_use]
    pub fn finish(mut self) -> Vec<u8> {
        self.encoder.finish();
        self.finished()
    }

    fn finished(&mut self) -> Vec<u8> {
        let mut bytes = Vec::new();
        while let Ok(packet) = self.encoder.next_packet() {
            // The first packet states the duration, which is unknown while the file is streamed. Players do without it.
            if self.has_header {
                bytes.extend(packet);
            }
            self.has_header = true;
        }
        bytes
    }
}
