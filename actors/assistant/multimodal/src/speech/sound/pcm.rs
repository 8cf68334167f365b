//! 16-bit little-endian samples, alone and as a wav file.

/// Bytes before the samples of a wav file.
const HEADER_BYTES: u32 = 44;
/// Bytes of a sample.
const SAMPLE_BYTES: u32 = 2;

/// Samples as 16 bits each; what is louder than can be said is cut.
pub fn encode(samples: &[f32]) -> Vec<u8> {
    let cut = |sample: &f32| (sample.clamp(-1.0, 1.0) * f32::from(i16::MAX)) as i16;
    samples
        .iter()
        .flat_map(|sample| cut(sample).to_le_bytes())
        .collect()
}

/// Samples of 16 bits each; half a sample at the end is left out.
pub fn decode(bytes: &[u8]) -> Vec<f32> {
    let (samples, _) = bytes.as_chunks();
    let read = |sample: &[u8; SAMPLE_BYTES as usize]| f32::from(i16::from_le_bytes(*sample)) / 32_768.0;
    samples.iter().map(read).collect()
}

/// A wav file of one channel. Without its length, for one that is sent while it comes about, it says the longest that
/// there is, which players take for "until the end".
pub fn wav_header(rate_hz: u32, samples: Option<usize>) -> Vec<u8> {
    let data_bytes = samples.map_or(u32::MAX - HEADER_BYTES, |samples| samples as u32 * SAMPLE_BYTES);
    let mut header = Vec::with_capacity(HEADER_BYTES as usize);
    header.extend(b"RIFF");
    header.extend((data_bytes + HEADER_BYTES - 8).to_le_bytes());
    header.extend(b"WAVEfmt ");
    header.extend(16_u32.to_le_bytes());
    for part in [1_u16, 1] {
        header.extend(part.to_le_bytes()); // PCM, one channel
    }
    header.extend(rate_hz.to_le_bytes());
    header.extend((rate_hz * SAMPLE_BYTES).to_le_bytes());
    for part in [SAMPLE_BYTES as u16, 16] {
        header.extend(part.to_le_bytes()); // bytes, then bits of a sample
    }
    header.extend(b"data");
    header.extend(data_bytes.to_le_bytes());
    header
}

/// A whole wav file.
pub fn wav(rate_hz: u32, samples: &[f32]) -> Vec<u8> {
    let mut file = wav_header(rate_hz, Some(samples.len()));
    file.extend(encode(samples));
    file
}
