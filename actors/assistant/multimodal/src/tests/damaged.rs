//! The decoders that run inside the node, with damaged files: no panic, bounded memory and output, and errors with their codes.
//!
//! The files are a tone encoded by FFmpeg and a gradient encoded by Pillow. They are small, so that most damage hits a header.
//! `PROPTEST_CASES` and `PROPTEST_RNG_SEED` choose other cases.

use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;
use symphonia::core::checksum::Crc32;
use symphonia::core::io::Monitor;
use troupe_protocol::error::{Code, Coded};

use crate::speech::sound::HEARD_HZ;
use crate::speech::sound::decode::decode;
use crate::vision::decode::{PictureBounds, decode_within};

const SECONDS_MAX: u32 = 2;
const BOUNDS: PictureBounds = PictureBounds {
    pixels_max: 1 << 16,
    side_pixels_max: 4_096,
    decoder_bytes_max: 4 << 20,
};
/// Peak memory of a decoder within these limits. Resampling from a rate that is a prime number takes most.
const MEMORY_BYTES_MAX: u64 = 64 << 20;
/// The TIFF decoder reads the first directory with a limit of its own.
const TIFF_DIRECTORY_BYTES_MAX: u64 = 256 << 20;

const SOUNDS: &[&str] = &[
    "aac.m4a",
    "alac.m4a",
    "flac.mka",
    "float.wav",
    "fragments.m4a",
    "music.webm",
    "pcm.aiff",
    "pcm.mov",
    "speech.opus",
    "tone.flac",
    "tone.mp3",
    "vorbis.ogg",
];
const PICTURES: &[&str] = &[
    "alpha.png",
    "animated.gif",
    "animated.webp",
    "baseline.jpg",
    "fax.tiff",
    "jpeg.tiff",
    "lossless.webp",
    "lossy.webp",
    "lzw.tiff",
    "palette.bmp",
    "palette.png",
    "progressive.jpg",
];

fn file(name: &str) -> Vec<u8> {
    let path = format!("{}/src/tests/files/{name}", env!("CARGO_MANIFEST_DIR"));
    std::fs::read(path).expect("a file of the tests")
}

#[derive(Debug, Clone)]
enum Damage {
    Cut(Index),
    Flip(Index, u8),
    /// A range is inserted once more, elsewhere.
    Splice([Index; 3]),
    /// An extreme number replaces what may be a size.
    Size(Index, &'static [u8]),
}

fn damages() -> impl Strategy<Value = Vec<Damage>> {
    const SIZES: &[&[u8]] = &[
        b"\0\0\0\0",
        b"\xff\xff\xff\xff",
        b"\x7f\xff\xff\x7f",
        b"\x3f\x3f\x3f\x3f",
        b"\0\x7f\x7f\0",
        b"\xff\xff",
        &[0xFF; 8],
    ];
    let damage = prop_oneof![
        1 => any::<Index>().prop_map(Damage::Cut),
        4 => (any::<Index>(), 0..8_u8).prop_map(|(at, bit)| Damage::Flip(at, bit)),
        1 => any::<[Index; 3]>().prop_map(Damage::Splice),
        4 => (any::<Index>(), select(SIZES)).prop_map(|(at, size)| Damage::Size(at, size)),
    ];
    prop::collection::vec(damage, 1..4)
}

fn damaged(name: &str, damages: &[Damage]) -> Vec<u8> {
    let mut file = file(name);
    for damage in damages {
        match damage {
            Damage::Cut(at) => file.truncate(at.index(file.len()) + 1),
            Damage::Flip(at, bit) => *at.get_mut(&mut file) ^= 1 << bit,
            Damage::Splice(places) => {
                let [from, to, at] = places.map(|place| place.index(file.len()));
                let piece = file[from.min(to)..from.max(to)].to_vec();
                file.splice(at..at, piece);
            }
            Damage::Size(at, size) => {
                let at = at.index(file.len());
                overwrite(&mut file[at..], size);
            }
        }
    }
    mend_checksums(&mut file);
    file
}

fn overwrite(file: &mut [u8], bytes: &[u8]) {
    file.iter_mut().zip(bytes).for_each(|(old, new)| *old = *new);
}

/// Wrong checksums of Ogg pages and PNG chunks would keep the damage from the decoders behind them.
fn mend_checksums(file: &mut [u8]) -> Option<()> {
    if file.starts_with(b"\x89PNG") {
        let mut rest = file.get_mut(8..)?;
        loop {
            let end = 8 + u32::from_be_bytes(*rest.first_chunk()?) as usize;
            let (chunk, after) = rest.split_at_mut_checked(end + 4)?;
            let checksum = crc32fast::hash(&chunk[4..end]);
            overwrite(&mut chunk[end..], &checksum.to_be_bytes());
            rest = after;
        }
    }
    let mut rest = file;
    while rest.starts_with(b"OggS") {
        let body = 27 + usize::from(*rest.get(26)?);
        let length: usize = rest.get(27..body)?.iter().copied().map(usize::from).sum();
        let (page, after) = rest.split_at_mut_checked(body + length)?;
        page[22..26].fill(0);
        let mut checksum = Crc32::new(0);
        checksum.process_buf_bytes(page);
        overwrite(&mut page[22..], &checksum.crc().to_le_bytes());
        rest = after;
    }
    Some(())
}

fn within_memory<T>(bytes_max: u64, work: impl FnOnce() -> T) -> T {
    let mut result = None;
    let peak_bytes = allocation_counter::measure(|| result = Some(work())).bytes_max;
    assert!(peak_bytes <= bytes_max, "the decoder took {peak_bytes} bytes");
    result.expect("a result")
}

/// Checks all that holds for any sound file. Gives the error's text.
fn hear(file: Vec<u8>) -> Result<(), String> {
    let heard = within_memory(MEMORY_BYTES_MAX, || decode(file.into(), SECONDS_MAX)).map_err(|error| {
        assert!(
            matches!(error.code(), Code::SoundUnreadable | Code::SoundTooLong),
            "{error}"
        );
        error.to_string()
    })?;
    // The resampler holds up to two seconds back, and overshoots a little.
    let samples_max = ((SECONDS_MAX + 2) * HEARD_HZ) as usize;
    assert!(
        (1..=samples_max).contains(&heard.len()),
        "{} samples",
        heard.len()
    );
    assert_eq!(heard.iter().find(|sample| !(-4.0..4.0).contains(*sample)), None);
    Ok(())
}

/// The same for any picture file.
fn see(file: &[u8]) -> Result<(), String> {
    let bytes_max = match image::guess_format(file) {
        Ok(image::ImageFormat::Tiff) => MEMORY_BYTES_MAX + TIFF_DIRECTORY_BYTES_MAX,
        _ => MEMORY_BYTES_MAX,
    };
    let seen = within_memory(bytes_max, || decode_within(BOUNDS, file)).map_err(|error| {
        assert!(
            matches!(error.code(), Code::PictureUnreadable | Code::PictureTooLarge),
            "{error}"
        );
        error.to_string()
    })?;
    let pixels = u64::from(seen.pixels.width()) * u64::from(seen.pixels.height());
    assert!((1..=BOUNDS.pixels_max).contains(&pixels), "{pixels} pixels");
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn sound_is_decoded_or_refused(name in select(SOUNDS), damages in damages()) {
        let _ = hear(damaged(name, &damages));
    }

    #[test]
    fn pictures_are_decoded_or_refused(name in select(PICTURES), damages in damages()) {
        let _ = see(&damaged(name, &damages));
    }
}

#[test]
fn the_whole_files_are_decoded() {
    for name in SOUNDS {
        assert_eq!(hear(damaged(name, &[])), Ok(()), "{name}");
    }
    for name in PICTURES {
        assert_eq!(see(&damaged(name, &[])), Ok(()), "{name}");
    }
}

/// The file with `bytes` at this distance from the first `mark`.
fn patched(name: &str, mark: &[u8], distance: usize, bytes: &[u8]) -> Vec<u8> {
    let mut file = file(name);
    let at = file.windows(mark.len()).position(|bytes| bytes == mark);
    overwrite(&mut file[at.expect("the mark") + distance..], bytes);
    mend_checksums(&mut file);
    file
}

#[test]
fn huge_packets_and_codebooks_are_refused() {
    for file in [
        patched("pcm.mov", b"lpcm", 64, &[0xFF; 4]),
        patched("vorbis.ogg", b"BCV", 3, &[32, 0, 0, 0, 2]),
    ] {
        let error = hear(file).unwrap_err();
        assert!(error.contains("impossible sizes"), "{error}");
    }
}

#[test]
fn samples_that_are_not_numbers_are_silence() {
    assert_eq!(
        hear(patched("float.wav", b"data", 8, &f32::NAN.to_le_bytes())),
        Ok(())
    );
}

#[test]
fn huge_frames_in_small_pictures_are_refused() {
    for file in [
        patched("lossy.webp", b"\x9d\x01\x2a", 3, &[0x3F; 4]),
        patched("jpeg.tiff", b"\xff\xc0", 5, &[0x3F; 4]),
    ] {
        let error = see(&file).unwrap_err();
        assert!(error.contains("16191 × 16191"), "{error}");
    }
}

#[test]
fn huge_exif_data_are_left_out() {
    assert_eq!(see(&patched("lossy.webp", b"EXIF", 4, b"\0\0\0\x7f")), Ok(()));
}
