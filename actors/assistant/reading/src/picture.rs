//! Pictures. Scanners and fax programs write several pages into one TIFF; each is a picture then.

use std::io::Cursor;

use image::ImageReader;

use super::{PAGES_MAX, Part, ReadError, Sink};

/// Pages of a TIFF that are read.
const TIFF_PAGES_MAX: usize = 500;
/// A picture within a document is read from this size on, in pixels: smaller ones are logos and lines.
const PIXELS_MIN: u64 = 20_000;
/// … and on its shorter side.
const SIDE_MIN: u32 = 32;
/// The tag with the purpose of a TIFF page, and its value for a preview.
const SUBFILE_TYPE: u16 = 254;
const PREVIEW: u32 = 1;

pub fn read(file: Vec<u8>, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let mut pages = tiff_pages(&file);
    if pages.len() < 2 {
        return sink(Part::Picture(file));
    }
    if pages.len() > TIFF_PAGES_MAX {
        pages.truncate(TIFF_PAGES_MAX);
        sink(Part::Unread(format!("pages after the first {TIFF_PAGES_MAX}")))?;
    }
    sink(Part::Pages(pages.len() as u32))?;
    for page in pages {
        // The file, beginning with this page.
        let mut picture = file.clone();
        picture[4..8].copy_from_slice(&page);
        sink(Part::Picture(picture))?;
        sink(Part::PageEnd)?;
    }
    Ok(())
}

/// Whether a picture within a document is one whose text can be read.
pub fn is_readable(picture: &[u8]) -> bool {
    dimensions(picture).is_some_and(|(width, height)| {
        width.min(height) >= SIDE_MIN && u64::from(width) * u64::from(height) >= PIXELS_MIN
    })
}

/// The width and height in pixels; nothing for a format that cannot be decoded.
pub fn dimensions(picture: &[u8]) -> Option<(u32, u32)> {
    let reader = ImageReader::new(Cursor::new(picture))
        .with_guessed_format()
        .ok()?;
    reader.into_dimensions().ok()
}

/// Where the pages of a TIFF begin, as the file writes it; none for other pictures.
fn tiff_pages(file: &[u8]) -> Vec<[u8; 4]> {
    type Numbers = (fn([u8; 2]) -> u16, fn([u8; 4]) -> u32);
    let (short, long): Numbers = match file {
        [b'I', b'I', 42, 0, ..] => (u16::from_le_bytes, u32::from_le_bytes),
        [b'M', b'M', 0, 42, ..] => (u16::from_be_bytes, u32::from_be_bytes),
        _ => return Vec::new(),
    };
    let short_at = |at: usize| file.get(at..)?.first_chunk::<2>().map(|bytes| short(*bytes));
    let long_at = |at: usize| file.get(at..)?.first_chunk::<4>().copied();
    let mut pages = Vec::new();
    let mut next = long_at(4);
    // Damaged files may contain cycles.
    for _ in 0..PAGES_MAX {
        let Some(page) = next.filter(|page| !pages.contains(page)) else {
            break;
        };
        let begin = long(page) as usize;
        if begin == 0 {
            break;
        }
        let Some(entries) = short_at(begin) else {
            break;
        };
        let entry = |number: usize| begin + 2 + 12 * number;
        let is_preview = (0..usize::from(entries)).any(|number| {
            let value = long_at(entry(number) + 8).map(long).unwrap_or_default();
            short_at(entry(number)) == Some(SUBFILE_TYPE) && value & PREVIEW != 0
        });
        if !is_preview {
            pages.push(page);
        }
        next = long_at(entry(usize::from(entries)));
    }
    pages
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use image::{GrayImage, ImageFormat};

    use super::*;

    /// A TIFF with a page for each shade: files one behind the other, whose places are moved.
    fn tiff(shades: &[u8]) -> Vec<u8> {
        let mut file = b"II*\0".to_vec();
        file.extend(8_u32.to_le_bytes());
        for (number, shade) in shades.iter().enumerate() {
            let begin = file.len() as u32;
            let pixels = begin + 2 + 12 * 8 + 4;
            let entries: [(u16, u16, u32); 8] = [
                (256, 3, 2),
                (257, 3, 1),
                (258, 3, 8),
                (259, 3, 1),
                (262, 3, 1),
                (273, 4, pixels),
                (278, 3, 1),
                (279, 4, 2),
            ];
            file.extend((entries.len() as u16).to_le_bytes());
            for (tag, kind, value) in entries {
                file.extend(tag.to_le_bytes());
                file.extend(kind.to_le_bytes());
                file.extend(1_u32.to_le_bytes());
                file.extend(value.to_le_bytes());
            }
            let next = if number + 1 < shades.len() { pixels + 2 } else { 0 };
            file.extend(next.to_le_bytes());
            file.extend([*shade, *shade]);
        }
        file
    }

    #[test]
    fn each_page_of_a_tiff_is_a_picture() {
        let mut shades = Vec::new();
        let mut ends = 0;
        read(tiff(&[10, 20, 30]), &mut |part| {
            match part {
                Part::Pages(count) => assert_eq!(count, 3),
                Part::Picture(picture) => {
                    shades.push(
                        image::load_from_memory(&picture)
                            .unwrap()
                            .to_luma8()
                            .get_pixel(0, 0)
                            .0[0],
                    );
                }
                Part::PageEnd => ends += 1,
                other => panic!("{other:?}"),
            }
            Ok(())
        })
        .unwrap();
        assert_eq!((shades, ends), (vec![10, 20, 30], 3));
    }

    #[test]
    fn pages_beyond_the_limit_are_named() {
        let (_, unread) = crate::flow::collected(|sink| read(tiff(&[0; TIFF_PAGES_MAX + 1]), sink));
        assert_eq!(unread, ["pages after the first 500"]);
    }

    #[test]
    fn other_pictures_stay_as_they_are() {
        for file in [tiff(&[10]), b"II*\0\x08\0\0\0".to_vec(), b"\x89PNG".to_vec()] {
            let mut parts = Vec::new();
            read(file.clone(), &mut |part| {
                parts.push(part);
                Ok(())
            })
            .unwrap();
            assert_eq!(parts, [Part::Picture(file)]);
        }
    }

    #[test]
    fn logos_are_not_read() {
        let png = |width, height| {
            let mut file = Cursor::new(Vec::new());
            GrayImage::new(width, height)
                .write_to(&mut file, ImageFormat::Png)
                .unwrap();
            file.into_inner()
        };
        assert!(is_readable(&png(600, 120)) && !is_readable(&png(64, 64)) && !is_readable(b"EMF"));
    }
}
