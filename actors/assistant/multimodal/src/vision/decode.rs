//! Files → pixels, upright, within limits that are checked before there are any pixels. Pure.

use std::io::Cursor;

use image::error::ImageError;
use image::metadata::Orientation;
use image::{DynamicImage, ImageDecoder, ImageFormat, ImageReader, Limits, Rgb, RgbImage};

use super::VisionError;
use crate::onnx::guarded;

pub const FILE_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Most pixels: a telephone's best, 600 dpi of A4.
pub const PIXELS_MAX: u64 = 50_000_000;
/// Longest side in pixels.
pub const SIDE_PIXELS_MAX: u32 = 30_000;
const BOUNDS: PictureBounds = PictureBounds {
    pixels_max: PIXELS_MAX,
    side_pixels_max: SIDE_PIXELS_MAX,
    decoder_bytes_max: 512 * 1024 * 1024,
};

/// How large a picture may be.
#[derive(Debug, Clone, Copy)]
pub struct PictureBounds {
    pub pixels_max: u64,
    pub side_pixels_max: u32,
    /// Most that a decoder may hold, pixels included.
    pub decoder_bytes_max: u64,
}

impl PictureBounds {
    fn check(self, (width, height): (u32, u32)) -> Result<(), VisionError> {
        let Self {
            pixels_max,
            side_pixels_max,
            ..
        } = self;
        if u64::from(width) * u64::from(height) > pixels_max || width.max(height) > side_pixels_max {
            return Err(VisionError::TooLarge(format!(
                "{width} × {height} pixels; the limit is {pixels_max} in total and {side_pixels_max} per side"
            )));
        }
        Ok(())
    }
}

/// A picture as its file has it.
#[derive(Debug)]
pub struct DecodedPicture {
    pub pixels: DynamicImage,
    pub format: ImageFormat,
    /// Not applied to the pixels yet.
    pub orientation: Orientation,
}

/// The pixels of a png, jpeg, webp, gif (its first picture), bmp or tiff file, turned as its EXIF data say.
///
/// # Errors
/// When it is none of these, or damaged, or too large.
pub fn decode(file: &[u8]) -> Result<RgbImage, VisionError> {
    if file.len() > FILE_BYTES_MAX {
        let text = format!("{} bytes; the limit is {FILE_BYTES_MAX}", file.len());
        return Err(VisionError::TooLarge(text));
    }
    let DecodedPicture {
        mut pixels,
        orientation,
        ..
    } = decode_within(BOUNDS, file)?;
    pixels.apply_orientation(orientation);
    Ok(if pixels.color().has_alpha() {
        on_paper(&pixels)
    } else {
        pixels.into_rgb8()
    })
}

/// The one decoder for all pictures that reach the node.
///
/// # Errors
/// As [`decode`].
pub fn decode_within(bounds: PictureBounds, file: &[u8]) -> Result<DecodedPicture, VisionError> {
    let decoded = guarded(|| Ok::<_, String>(read(bounds, file)));
    decoded.map_err(|_| VisionError::Unreadable("the file is damaged".to_owned()))?
}

fn read(bounds: PictureBounds, file: &[u8]) -> Result<DecodedPicture, VisionError> {
    let format = image::guess_format(file).map_err(|_| {
        VisionError::Unreadable("the file is not a PNG, JPEG, WebP, GIF, BMP or TIFF file".to_owned())
    })?;
    let mut reader = ImageReader::with_format(Cursor::new(file), format);
    // Sides are checked here, where there are words for what is wrong.
    let mut limits = Limits::no_limits();
    limits.max_alloc = Some(bounds.decoder_bytes_max);
    reader.limits(limits);
    let mut decoder = reader.into_decoder().map_err(refused)?;
    bounds.check(decoder.dimensions())?;
    if matches!(format, ImageFormat::WebP | ImageFormat::Tiff) {
        let mut frames = (0..file.len()).filter_map(|at| frame_size(format, &file[at..]));
        frames.try_for_each(|size| bounds.check(size))?;
    }
    match decoder.total_bytes() {
        0 => return Err(VisionError::Unreadable("the file has no pixels".to_owned())),
        bytes if bytes > bounds.decoder_bytes_max => {
            let text = format!(
                "{bytes} bytes after decoding; the limit is {}",
                bounds.decoder_bytes_max
            );
            return Err(VisionError::TooLarge(text));
        }
        _ => {}
    }
    // Where the EXIF data are broken, the pixels may still be good.
    let orientation = match format {
        ImageFormat::WebP if !has_whole_chunks(file) => None,
        _ => decoder.orientation().ok(),
    };
    Ok(DecodedPicture {
        pixels: DynamicImage::from_decoder(decoder).map_err(refused)?,
        format,
        orientation: orientation.unwrap_or(Orientation::NoTransforms),
    })
}

/// The size of the frame that begins here: VP8 in WebP (RFC 6386, 9.1), JPEG in TIFF (ITU-T T.81, B.2.2). The decoders reserve
/// memory for a frame before they compare it with the size of the picture.
fn frame_size(format: ImageFormat, bytes: &[u8]) -> Option<(u32, u32)> {
    let side = |high: u8, low: u8| u32::from(u16::from_be_bytes([high, low]));
    match (format, bytes) {
        (ImageFormat::WebP, [b'V', b'P', b'8', b' ', chunk @ ..]) => match *chunk.get(7..14)? {
            [0x9D, 0x01, 0x2A, w0, w1, h0, h1] => Some((side(w1 & 0x3F, w0), side(h1 & 0x3F, h0))),
            _ => None,
        },
        (
            ImageFormat::Tiff,
            &[
                0xFF,
                0xC0..=0xC2,
                0,
                length,
                8,
                h1,
                h0,
                w1,
                w0,
                colours @ 1..=4,
                ..,
            ],
        ) if length == 8 + 3 * colours => Some((side(w1, w0), side(h1, h0))),
        _ => None,
    }
}

/// Whether each chunk of a WebP file is as long as it declares. The decoder reserves that length for EXIF data, up to 4 GB.
fn has_whole_chunks(webp: &[u8]) -> bool {
    let mut rest = webp.get(12..).unwrap_or_default();
    while let Some((&[_, _, _, _, length @ ..], after)) = rest.split_first_chunk::<8>() {
        let length = u32::from_le_bytes(length) as usize;
        if length > after.len() {
            return false;
        }
        rest = after.get(length.next_multiple_of(2)..).unwrap_or_default();
    }
    true
}

/// What is transparent becomes white; black, where what is drawn is bright: either way it can be read.
fn on_paper(picture: &DynamicImage) -> RgbImage {
    let picture = picture.to_rgba8();
    let mut light = 0_u64;
    let mut opaque = 0_u64;
    for pixel in picture.pixels() {
        let [red, green, blue, alpha] = pixel.0.map(u64::from);
        light += (red + green + blue) * alpha / 3;
        opaque += alpha;
    }
    let is_all_opaque = opaque == u64::from(picture.width()) * u64::from(picture.height()) * 255;
    let paper = if !is_all_opaque && light > opaque * 160 {
        0
    } else {
        255
    };
    let mix = |colour: u8, alpha: u8| {
        let mixed = u32::from(colour) * u32::from(alpha) + paper * (255 - u32::from(alpha));
        (mixed / 255) as u8
    };
    let mut flat = RgbImage::new(picture.width(), picture.height());
    for (to, from) in flat.pixels_mut().zip(picture.pixels()) {
        let [red, green, blue, alpha] = from.0;
        *to = Rgb([red, green, blue].map(|colour| mix(colour, alpha)));
    }
    flat
}

fn refused(error: ImageError) -> VisionError {
    match error {
        ImageError::Limits(error) => VisionError::TooLarge(error.to_string()),
        error => VisionError::Unreadable(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use image::{GrayImage, Luma, Rgba, RgbaImage};

    use super::*;

    fn file(picture: &DynamicImage, format: ImageFormat) -> Vec<u8> {
        let mut file = Cursor::new(Vec::new());
        picture.write_to(&mut file, format).unwrap();
        file.into_inner()
    }

    /// A jpeg file with this EXIF orientation.
    fn jpeg_turned(picture: &DynamicImage, orientation: u8) -> Vec<u8> {
        let jpeg = file(picture, ImageFormat::Jpeg);
        let tiff = [
            b"Exif\0\0MM\0\x2a\0\0\0\x08\0\x01".as_slice(),
            &[0x01, 0x12, 0, 3, 0, 0, 0, 1, 0, orientation, 0, 0],
            &[0, 0, 0, 0],
        ]
        .concat();
        let length = (tiff.len() as u16 + 2).to_be_bytes();
        [&jpeg[..2], &[0xff, 0xe1], &length, &tiff, &jpeg[2..]].concat()
    }

    #[test]
    fn pictures_are_turned_as_the_camera_was_held() {
        let mut lying = GrayImage::from_pixel(64, 32, Luma([0]));
        for (x, y) in (0..16).flat_map(|x| (0..16).map(move |y| (x, y))) {
            lying.put_pixel(x, y, Luma([255])); // top left
        }
        let upright = decode(&jpeg_turned(&DynamicImage::from(lying), 6)).unwrap();
        assert_eq!(upright.dimensions(), (32, 64));
        let bright = |x, y| upright.get_pixel(x, y)[0] > 128;
        assert!(bright(24, 8) && !bright(8, 8) && !bright(24, 56));
    }

    #[test]
    fn what_is_transparent_does_not_hide_what_is_drawn() {
        for (ink, paper) in [(0, 255), (255, 0)] {
            let mut drawn = RgbaImage::from_pixel(8, 8, Rgba([ink, ink, ink, 0]));
            drawn.put_pixel(3, 3, Rgba([ink, ink, ink, 255]));
            let flat = decode(&file(&DynamicImage::from(drawn), ImageFormat::Png)).unwrap();
            assert_eq!([flat.get_pixel(3, 3)[0], flat.get_pixel(4, 4)[0]], [ink, paper]);
        }
    }

    #[test]
    fn too_many_pixels_are_refused_before_there_are_any() {
        let mut png = file(&DynamicImage::new_luma8(1, 1), ImageFormat::Png);
        png[16..20].copy_from_slice(&60_000_u32.to_be_bytes());
        png[20..24].copy_from_slice(&60_000_u32.to_be_bytes());
        let checksum = crc32fast::hash(&png[12..29]);
        png[29..33].copy_from_slice(&checksum.to_be_bytes());
        let error = decode(&png).unwrap_err();
        assert!(
            matches!(&error, VisionError::TooLarge(text) if text.contains("60000 × 60000")),
            "{error:?}"
        );
        let mut gif = file(&DynamicImage::new_rgb8(1, 1), ImageFormat::Gif);
        gif[6..10].copy_from_slice(&[0xff; 4]);
        assert!(matches!(decode(&gif), Err(VisionError::TooLarge(_))));
        let bmp_header = {
            let mut bmp = file(&DynamicImage::new_rgb8(1, 1), ImageFormat::Bmp);
            bmp[18..22].copy_from_slice(&60_000_u32.to_le_bytes());
            bmp[22..26].copy_from_slice(&60_000_u32.to_le_bytes());
            bmp
        };
        assert!(matches!(decode(&bmp_header), Err(VisionError::TooLarge(_))));
    }

    #[test]
    fn no_picture_and_half_a_picture_are_errors() {
        assert!(matches!(decode(b""), Err(VisionError::Unreadable(_))));
        assert!(matches!(decode(b"%PDF-1.7"), Err(VisionError::Unreadable(_))));
        let noisy = RgbImage::from_fn(64, 64, |x, y| Rgb([(x * y) as u8, (x * 7) as u8, (y * 13) as u8]));
        let noisy = DynamicImage::from(noisy);
        for format in [
            ImageFormat::Png,
            ImageFormat::WebP,
            ImageFormat::Gif,
            ImageFormat::Tiff,
        ] {
            let whole = file(&noisy, format);
            assert!(decode(&whole).is_ok(), "{format:?}");
            for end in [10, 40, whole.len() / 2] {
                assert!(decode(&whole[..end]).is_err(), "{format:?} cut at {end}");
            }
        }
    }
}
