//! Pictures in a form that every provider accepts.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use image::codecs::jpeg::JpegEncoder;
use image::metadata::Orientation;
use image::{DynamicImage, ImageFormat, Rgba, RgbaImage, imageops};
use serde::{Deserialize, Serialize};
use troupe_multimodal::vision::decode::{DecodedPicture, PictureBounds, decode_within};
use troupe_runtime::blocking;

/// In Base64 and beside its text, a picture must fit into the 1 MiB that MCP's Python SDK accepts for a message.
const FILE_BYTES_MAX: usize = 700_000;
/// Anthropic refuses longer sides in a request with many pictures.
const SIDE_PIXELS_MAX: u32 = 2_000;
/// A photograph of 64 megapixels, or a screenshot of a long page.
const BOUNDS: PictureBounds = PictureBounds {
    pixels_max: 64 * 1024 * 1024,
    side_pixels_max: u32::MAX,
    decoder_bytes_max: 256 * 1024 * 1024,
};
const JPEG_QUALITY: u8 = 85;

/// A picture for a language model.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Picture {
    /// `image/png`, `image/jpeg` or `image/webp`.
    pub media_type: String,
    /// The file, in Base64.
    pub data: Arc<str>,
}

impl Picture {
    /// The file as it is, if providers accept it, and otherwise a smaller JPEG. Nothing if it is no readable picture: a provider
    /// would refuse each later request of the conversation.
    pub async fn of(file: impl AsRef<[u8]> + Send + 'static) -> Option<Self> {
        let prepared = blocking(move || Self::prepared(file.as_ref()));
        prepared.await.ok().flatten()
    }

    fn prepared(file: &[u8]) -> Option<Self> {
        let DecodedPicture {
            pixels: mut image,
            format,
            orientation,
        } = decode_within(BOUNDS, file).ok()?;
        let is_large = image.width().max(image.height()) > SIDE_PIXELS_MAX;
        // LM Studio refuses WebP.
        let is_accepted = matches!(format, ImageFormat::Png | ImageFormat::Jpeg);
        if is_accepted
            && !is_large
            && file.len() <= FILE_BYTES_MAX
            && orientation == Orientation::NoTransforms
        {
            return Some(Self::encoded(format, file));
        }
        if is_large {
            image = image.thumbnail(SIDE_PIXELS_MAX, SIDE_PIXELS_MAX);
        }
        image.apply_orientation(orientation);
        // JPEG has no transparency, and black text on nothing would become black on black.
        let mut page = RgbaImage::from_pixel(image.width(), image.height(), Rgba([u8::MAX; 4]));
        imageops::overlay(&mut page, &image.into_rgba8(), 0, 0);
        let mut page = DynamicImage::from(page).into_rgb8();
        loop {
            let mut jpeg = Vec::new();
            JpegEncoder::new_with_quality(&mut jpeg, JPEG_QUALITY)
                .encode_image(&page)
                .ok()?;
            if jpeg.len() <= FILE_BYTES_MAX {
                return Some(Self::encoded(ImageFormat::Jpeg, &jpeg));
            }
            page = imageops::thumbnail(
                &page,
                (page.width() * 4 / 5).max(1),
                (page.height() * 4 / 5).max(1),
            );
        }
    }

    fn encoded(format: ImageFormat, file: &[u8]) -> Self {
        Self {
            media_type: format.to_mime_type().to_owned(),
            data: STANDARD.encode(file).into(),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::io::Cursor;

    use super::*;

    fn transparent_png(width: u32, height: u32) -> Vec<u8> {
        let mut file = Cursor::new(Vec::new());
        RgbaImage::new(width, height)
            .write_to(&mut file, ImageFormat::Png)
            .unwrap();
        file.into_inner()
    }

    #[test]
    fn a_small_picture_stays_as_it_is() {
        let file = transparent_png(40, 30);
        let picture = Picture::prepared(&file).unwrap();
        assert_eq!(
            (picture.media_type.as_str(), &*picture.data),
            ("image/png", STANDARD.encode(&file).as_str())
        );
    }

    #[test]
    fn a_large_picture_is_scaled_down_onto_white() {
        let picture = Picture::prepared(&transparent_png(4_000, 40)).unwrap();
        let image = image::load_from_memory(&STANDARD.decode(&*picture.data).unwrap()).unwrap();
        assert_eq!((image.width(), image.height()), (2_000, 20));
        assert!(image.to_luma8().pixels().all(|pixel| pixel.0[0] > 250));
    }

    #[test]
    fn a_damaged_file_is_no_picture() {
        let file = transparent_png(400, 300);
        assert_eq!(Picture::prepared(&file[..file.len() / 2]), None);
    }

    #[test]
    fn a_dense_page_fits_into_a_message_of_one_mebibyte() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut file = Cursor::new(Vec::new());
        image::GrayImage::from_fn(1_000, 1_400, |_, _| image::Luma([random.u8(..)]))
            .write_to(&mut file, ImageFormat::Png)
            .unwrap();
        assert!(Picture::prepared(file.get_ref()).unwrap().data.len() < 950_000);
    }
}
