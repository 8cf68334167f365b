//! The text in drawings of Windows (EMF and WMF): previews of embedded objects, and tables pasted as images. Pure.

const EMF_TEXT: u32 = 84;
const WMF_TEXT: u16 = 0x0521;
const WMF_SPACED_TEXT: u16 = 0x0A32;
/// Options of a text: it has a rectangle; it has the numbers of glyphs instead of characters.
const RECTANGLE: u16 = 0x06;
const GLYPHS: u32 = 0x10;

/// Characters that are drawn at once.
struct Piece {
    x: i64,
    y: i64,
    /// 0 if unknown.
    width: i64,
    units: Vec<u16>,
}

/// The lines of a drawing; nothing for other files.
pub fn text(file: &[u8]) -> Option<String> {
    if file.get(40..44) == Some(b" EMF") {
        let pieces = records(file, 1).filter_map(emf_piece);
        return Some(String::from_utf16_lossy(&lines(pieces)));
    }
    let header_bytes = match file {
        [0xD7, 0xCD, 0xC6, 0x9A, ..] => 40,
        [1 | 2, 0, 9, 0, ..] => 18,
        _ => return None,
    };
    let pieces = records(file.get(header_bytes..)?, 0).filter_map(wmf_piece);
    let bytes: Vec<u8> = lines(pieces).into_iter().map(|unit| unit as u8).collect();
    Some(crate::charset::decoded(&bytes, None))
}

pub fn short(bytes: &[u8], at: usize) -> Option<u16> {
    Some(u16::from_le_bytes(*bytes.get(at..)?.first_chunk()?))
}

pub fn long(bytes: &[u8], at: usize) -> Option<u32> {
    Some(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?))
}

/// A record of EMF has its size in bytes as its second field, one of WMF in words as its first.
fn records(mut rest: &[u8], field: usize) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let bytes = long(rest, 4 * field)? as usize * (2 - field);
        let record;
        (record, rest) = rest.split_at_checked(bytes).filter(|_| bytes >= 6)?;
        Some(record)
    })
}

fn emf_piece(record: &[u8]) -> Option<Piece> {
    if long(record, 0)? != EMF_TEXT || long(record, 52)? & GLYPHS != 0 {
        return None;
    }
    let count = long(record, 44)? as usize;
    let text = long(record, 48)? as usize;
    let widths = long(record, 72)? as usize;
    let widths = (0..count).map_while(|at| {
        if widths > 0 {
            long(record, widths + 4 * at)
        } else {
            None
        }
    });
    Some(Piece {
        x: (long(record, 36)? as i32).into(),
        y: (long(record, 40)? as i32).into(),
        width: widths.map(i64::from).sum(),
        units: (0..count).map_while(|at| short(record, text + 2 * at)).collect(),
    })
}

fn wmf_piece(record: &[u8]) -> Option<Piece> {
    let (count, text, place) = match short(record, 4)? {
        WMF_TEXT => (usize::from(short(record, 6)?), 8, record.len().checked_sub(4)?),
        WMF_SPACED_TEXT if short(record, 12)? & RECTANGLE == 0 => (usize::from(short(record, 10)?), 14, 6),
        WMF_SPACED_TEXT => (usize::from(short(record, 10)?), 22, 6),
        _ => return None,
    };
    let widths = text + count.next_multiple_of(2);
    let widths = (0..count).map_while(|at| {
        if place < text {
            short(record, widths + 2 * at)
        } else {
            None
        }
    });
    Some(Piece {
        x: (short(record, place + 2)? as i16).into(),
        y: (short(record, place)? as i16).into(),
        width: widths.map(i64::from).sum(),
        units: record
            .get(text..text + count)?
            .iter()
            .copied()
            .map(u16::from)
            .collect(),
    })
}

/// Pieces on one baseline are a line, and one word where they touch.
fn lines(pieces: impl Iterator<Item = Piece>) -> Vec<u16> {
    let mut text = Vec::new();
    let mut last = None::<Piece>;
    for piece in pieces.filter(|piece| !piece.units.is_empty()) {
        if let Some(last) = last {
            let gap = (piece.x - last.x - last.width).abs();
            if piece.y != last.y {
                text.push(u16::from(b'\n'));
            } else if gap >= (last.width / last.units.len() as i64 + 3) / 4 {
                text.push(u16::from(b' '));
            }
        }
        text.extend(piece.units.iter().map(|unit| u16::from(b' ').max(*unit)));
        last = Some(piece);
    }
    text
}
