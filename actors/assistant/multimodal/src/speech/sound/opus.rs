//! Opus, as browsers record it and players take it: packets of a container → samples, and samples → an Ogg file.
//!
//! Sources: RFC 6716 (Opus), RFC 7845 (Ogg files of it).

use opus_pure::{
    Application, MAX_PACKET_BYTES, MAX_PACKET_SAMPLES, OggOpusWriter, OpusDecoder, OpusEncoder, OpusHead,
};

/// At which rate it is decoded: its own.
pub const RATE_HZ: u32 = 48_000;
/// Frames of a second that are encoded.
const FRAMES_PER_SECOND: usize = 50;
/// Speech sounds as it was at this rate.
const BITS_PER_SECOND: i32 = 32_000;
/// Bytes of a page: a quarter of a second, which is what a listener waits for at most.
const PAGE_BYTES: usize = 1_000;

/// Decodes the packets of one stream.
pub struct Opus {
    decoder: OpusDecoder,
    channels: usize,
    pcm: Vec<f32>,
}

impl Opus {
    /// A stream of one or two channels.
    ///
    /// # Errors
    /// When it has others.
    pub fn new(channels: usize) -> Result<Self, String> {
        let decoder = OpusDecoder::new(RATE_HZ as i32, channels).map_err(|error| error.to_string())?;
        let pcm = vec![0.0; MAX_PACKET_SAMPLES * channels];
        Ok(Self {
            decoder,
            channels,
            pcm,
        })
    }

    /// How many channels it has.
    pub const fn channels(&self) -> usize {
        self.channels
    }

    /// The samples of a packet, channel by channel in turn.
    ///
    /// # Errors
    /// When the packet is damaged.
    pub fn decode(&mut self, packet: &[u8]) -> Result<&[f32], String> {
        let decoded = self.decoder.decode(packet, MAX_PACKET_SAMPLES, &mut self.pcm);
        let samples = decoded.map_err(|error| error.to_string())?;
        Ok(&self.pcm[..samples * self.channels])
    }
}

/// An Ogg file with one channel, written while the sound is generated.
pub struct OpusFile {
    encoder: OpusEncoder,
    file: OggOpusWriter<Vec<u8>>,
    /// Samples that do not fill a frame yet.
    rest: Vec<f32>,
    samples: u64,
}

impl OpusFile {
    /// A file of sound at this rate: 8, 12, 16, 24 or 48 kHz.
    ///
    /// # Errors
    /// When the rate is another.
    pub fn new(rate_hz: u32) -> opus_pure::Result<Self> {
        let mut encoder = OpusEncoder::new(rate_hz as i32, 1, Application::Voip)?;
        encoder.bitrate_bps = BITS_PER_SECOND;
        let head = OpusHead::for_encoder(&encoder, rate_hz);
        let mut file = OggOpusWriter::new(Vec::new(), head)?;
        file.set_page_target(PAGE_BYTES);
        Ok(Self {
            encoder,
            file,
            rest: Vec::new(),
            samples: 0,
        })
    }

    /// Takes the next samples, and gives what of the file is ready since the last time.
    ///
    /// # Errors
    /// When the encoder fails, which no samples are known to make it do.
    pub fn write(&mut self, samples: &[f32]) -> opus_pure::Result<Vec<u8>> {
        self.samples += samples.len() as u64;
        self.rest.extend(samples);
        let frame = self.frame_samples();
        let full = self.rest.len() / frame * frame;
        let rest = self.rest.split_off(full);
        for samples in std::mem::replace(&mut self.rest, rest).chunks(frame) {
            let packet = self.encode(samples)?;
            self.file.write_packet(&packet)?;
        }
        Ok(self.file.get_mut().map(std::mem::take).unwrap_or_default())
    }

    /// The end of the file.
    ///
    /// # Errors
    /// As [`write`](Self::write).
    pub fn finish(mut self) -> opus_pure::Result<Vec<u8>> {
        // The encoder is some samples behind: silence brings them out, and the last page says where the sound ends in it.
        let behind = self.encoder.lookahead();
        let frame = self.frame_samples();
        let ticks = u64::from(RATE_HZ) / self.encoder.sample_rate() as u64;
        let frames = (self.rest.len() + behind).div_ceil(frame).max(1);
        self.rest.resize(frames * frame, 0.0);
        let end = (self.samples + behind as u64) * ticks;
        for (number, samples) in std::mem::take(&mut self.rest).chunks(frame).enumerate() {
            let packet = self.encode(samples)?;
            if number + 1 < frames {
                self.file.write_packet(&packet)?;
            } else {
                let left = end.saturating_sub(self.file.granule() as u64);
                self.file.write_packet_with_duration(&packet, left as u32)?;
            }
        }
        self.file.finish()
    }

    fn frame_samples(&self) -> usize {
        self.encoder.sample_rate() as usize / FRAMES_PER_SECOND
    }

    fn encode(&mut self, frame: &[f32]) -> opus_pure::Result<Vec<u8>> {
        let mut packet = vec![0; MAX_PACKET_BYTES];
        let length = self.encoder.encode(frame, frame.len(), &mut packet)?;
        packet.truncate(length);
        Ok(packet)
    }
}
