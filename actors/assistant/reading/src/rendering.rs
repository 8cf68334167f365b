//! A page of a PDF as a picture, for a language model that sees.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use hayro::hayro_interpret::InterpreterSettings;
use hayro::hayro_syntax::{LoadPdfError, Pdf};
use hayro::vello_cpu::color::palette::css::WHITE;
use hayro::{PixmapSettings, RenderCache, RenderSettings};

use super::{Part, ReadError, Sink};

/// The longer side of every picture: the most that all providers accept, and about 170 dpi for A4.
const SIDE_PIXELS: f32 = 2_000.0;

/// Gives the number of pages and, if the file has this page (from 1), its picture as a PNG file. A remark says if the picture is
/// incomplete.
///
/// # Errors
/// When the file is damaged or needs a password.
pub fn render(file: Vec<u8>, number: u32, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let pdf = Pdf::new(file).map_err(|error| match error {
        LoadPdfError::Decryption(_) => ReadError::Locked,
        LoadPdfError::Invalid => ReadError::Damaged("its pages cannot be drawn".to_owned()),
    })?;
    let pages = pdf.pages();
    sink(Part::Pages(pages.len() as u32))?;
    let Some(page) = (number as usize).checked_sub(1).and_then(|at| pages.get(at)) else {
        return Ok(());
    };
    let is_incomplete = Arc::new(AtomicBool::new(false));
    let warned = Arc::clone(&is_incomplete);
    let interpreter = InterpreterSettings {
        warning_sink: Arc::new(move |_| warned.store(true, Ordering::Relaxed)),
        ..InterpreterSettings::default()
    };
    let (width, height) = page.render_dimensions();
    let scale = SIDE_PIXELS / width.max(height);
    let target = PixmapSettings {
        x_scale: scale,
        y_scale: scale,
        bg_color: WHITE,
    };
    let cache = RenderCache::new();
    let pixels = hayro::render(page, &cache, &interpreter, &RenderSettings::default(), &target);
    if is_incomplete.load(Ordering::Relaxed) {
        let remark = "A font, an image or an annotation of this page could not be drawn.";
        sink(Part::Remark(remark.to_owned()))?;
    }
    let png = pixels.into_png();
    sink(Part::Picture(
        png.map_err(|error| ReadError::Damaged(error.to_string()))?,
    ))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// A very wide page, whose left half is black.
    const FILE: &str = "%PDF-1.4\n1 0 obj\n<</Type/Catalog/Pages 2 0 R>>\nendobj\n\
        2 0 obj\n<</Type/Pages/Kids[3 0 R]/Count 1>>\nendobj\n\
        3 0 obj\n<</Type/Page/Parent 2 0 R/MediaBox[0 0 8000 400]/Contents 4 0 R>>\nendobj\n\
        4 0 obj\n<</Length 17>>\nstream\n0 0 4000 400 re f\nendstream\nendobj\n\
        trailer\n<</Size 5/Root 1 0 R>>\n%%EOF";

    fn parts(file: &str, page: u32) -> Result<Vec<Part>, ReadError> {
        let mut parts = Vec::new();
        render(file.into(), page, &mut |part| {
            parts.push(part);
            Ok(())
        })?;
        Ok(parts)
    }

    #[test]
    fn page_is_drawn_on_white_within_the_limit() {
        let found = parts(FILE, 1).unwrap();
        let [Part::Pages(1), Part::Picture(png)] = found.as_slice() else {
            panic!("{found:?}");
        };
        let picture = image::load_from_memory(png).unwrap().into_luma8();
        assert_eq!(picture.dimensions(), (2_000, 100));
        assert_eq!([500, 1_500].map(|x| picture.get_pixel(x, 50).0[0]), [0, 255]);
    }

    #[test]
    fn missing_page_has_no_picture() {
        for page in [0, 2] {
            assert_eq!(parts(FILE, page), Ok(vec![Part::Pages(1)]));
        }
        assert!(matches!(parts("no PDF", 1), Err(ReadError::Damaged(_))));
    }
}
