//! The records of XLS (BIFF), and their numbers, texts and formulas. Pure.

use encoding_rs::Encoding;

use crate::workbook::sheet::Place;
use crate::workbook::text::{Font, Text};
use crate::workbook::totals::Token;

/// The kind of a record that continues the one before it.
const CONTINUE: u16 = 0x3C;

/// The fields of a record that are not read yet. Reading beyond its end gives nothing.
#[derive(Debug, Clone, Copy)]
pub struct Record<'a> {
    pub kind: u16,
    fields: &'a [u8],
    /// The records that follow.
    pub behind: &'a [u8],
}

/// How a workbook writes its texts and references.
#[derive(Debug, Clone, Copy)]
pub enum Version {
    /// Excel 5 and 95, with the code page of the texts.
    Biff5(&'static Encoding),
    Biff8,
}

pub fn records(stream: &[u8]) -> impl Iterator<Item = Record<'_>> {
    std::iter::successors(Record::first(stream), |record| Record::first(record.behind))
}

impl<'a> Record<'a> {
    pub fn first(stream: &'a [u8]) -> Option<Self> {
        let (&[kind_low, kind_high, low, high], rest) = stream.split_first_chunk()?;
        let (fields, behind) = rest.split_at_checked(usize::from(u16::from_le_bytes([low, high])))?;
        let kind = u16::from_le_bytes([kind_low, kind_high]);
        Some(Self { kind, fields, behind })
    }

    /// Goes on with the record that continues this one.
    pub fn go_on(&mut self) -> Option<()> {
        let next = Self::first(self.behind).filter(|next| next.kind == CONTINUE)?;
        self.fields = next.fields;
        self.behind = next.behind;
        Some(())
    }

    pub fn byte(&mut self) -> Option<u8> {
        while self.fields.is_empty() {
            self.go_on()?;
        }
        self.fields.split_off_first().copied()
    }

    pub fn bytes<const N: usize>(&mut self) -> Option<[u8; N]> {
        let mut bytes = [0; N];
        for byte in &mut bytes {
            *byte = self.byte()?;
        }
        Some(bytes)
    }

    pub fn skip(&mut self, bytes: usize) -> Option<&mut Self> {
        (0..bytes).try_for_each(|_| self.byte().map(drop))?;
        Some(self)
    }

    /// A number of two bytes.
    pub fn short(&mut self) -> Option<usize> {
        self.bytes().map(u16::from_le_bytes).map(usize::from)
    }

    /// A number of four bytes.
    pub fn long(&mut self) -> Option<usize> {
        self.bytes().map(|bytes| u32::from_le_bytes(bytes) as usize)
    }

    pub fn place(&mut self) -> Option<Place> {
        Some(Place {
            row: self.short()?,
            column: self.short()?,
        })
    }

    /// A whole number or the upper bits of a fraction, either perhaps in hundredths (RK).
    pub fn packed_number(&mut self) -> Option<f64> {
        let bits = self.bytes().map(u32::from_le_bytes)?;
        let number = match bits & 2 {
            0 => f64::from_bits(u64::from(bits & !3) << 32),
            _ => f64::from(bits.cast_signed() >> 2),
        };
        Some(if bits & 1 == 0 { number } else { number / 100.0 })
    }

    /// A text of so many characters. `fonts` are those to which its runs refer.
    pub fn text(&mut self, length: usize, version: Version, fonts: &[Font]) -> Option<Text> {
        if let Version::Biff5(encoding) = version {
            let bytes: Vec<u8> = (0..length).map_while(|_| self.byte()).collect();
            return Some(encoding.decode_without_bom_handling(&bytes).0.into_owned().into());
        }
        let flags = self.byte()?;
        let runs = if flags & 8 == 0 { 0 } else { self.short()? };
        let phonetic_bytes = if flags & 4 == 0 { 0 } else { self.long()? };
        let mut units = Vec::new();
        let mut is_wide = flags & 1 != 0;
        for _ in 0..length {
            // Each record says anew how wide the characters are.
            if self.fields.is_empty() {
                is_wide = self.byte()? & 1 != 0;
            }
            units.push(if is_wide {
                self.short()? as u16
            } else {
                self.byte()?.into()
            });
        }
        let mut text = Text::default();
        let mut begin = 0;
        let mut font = None;
        for _ in 0..runs {
            let end = self.short()?.clamp(begin, length);
            text.push(&String::from_utf16_lossy(&units[begin..end]), font);
            (begin, font) = (end, fonts.get(self.short()?).copied());
        }
        text.push(&String::from_utf16_lossy(&units[begin..]), font);
        self.skip(phonetic_bytes)?;
        Some(text)
    }

    /// A text behind its length in two bytes.
    pub fn counted_text(&mut self, version: Version, fonts: &[Font]) -> Option<Text> {
        let length = self.short()?;
        self.text(length, version, fonts)
    }

    /// A text behind its length in one byte.
    pub fn short_text(&mut self, version: Version) -> Option<String> {
        let length = self.byte()?;
        Some(self.text(length.into(), version, &[])?.letters)
    }

    /// The formula of the cell at a place; nothing if it has a token that no sum has.
    pub fn formula(mut self, version: Version, at: Place) -> Option<Vec<Token>> {
        let length = self.short()?;
        self.fields = self.fields.get(..length)?;
        self.behind = &[];
        let mut tokens = Vec::new();
        while let Some(kind) = self.byte() {
            // Operands come in three classes.
            let kind = if kind < 0x20 { kind } else { kind & 0x1F | 0x20 };
            tokens.extend(match kind {
                0x03 | 0x04 => Some(Token::PlusOrMinus),
                0x05..=0x07 | 0x14 => Some(Token::Foreign),
                // Comparisons, lists, signs, brackets and missing arguments.
                0x09..=0x13 | 0x15 | 0x16 => None,
                0x17 => self.short_text(version).map(|_| Token::Other),
                // Blanks and jumps, or a sum of one argument.
                0x19 => (self.bytes::<3>()?[0] & 0x10 != 0).then_some(Token::Aggregate),
                0x1E => self.skip(2).map(|_| Token::Number),
                0x1F => self.skip(8).map(|_| Token::Number),
                0x21 => Some(Token::of_function(self.short()? as u16)),
                0x22 => Some(Token::of_function(self.skip(1)?.short()? as u16)),
                0x24 | 0x25 | 0x2C | 0x2D => Some(self.cells(kind, version, at)?),
                // The length of a list of references.
                0x26 => self.skip(6).map(|_| None)?,
                0x29 => self.skip(2).map(|_| None)?,
                // The name of a newer function, such as IFERROR.
                0x23 | 0x39 if matches!(version, Version::Biff8) => {
                    self.skip(if kind == 0x23 { 4 } else { 6 }).map(|_| None)?
                }
                _ => return None,
            });
        }
        Some(tokens)
    }

    /// A reference to a cell or an area. Those of shared formulas count from the place of each cell.
    fn cells(&mut self, kind: u8, version: Version, at: Place) -> Option<Token> {
        let is_area = kind & 1 != 0;
        let is_shared = kind & 8 != 0;
        let first_row = self.short()?;
        let last_row = if is_area { self.short()? } else { first_row };
        let mut corner = |row: usize| {
            let (column, flags, row_mask) = match version {
                Version::Biff5(_) => (self.byte()?.into(), row, 0x3FFF),
                Version::Biff8 => self.short().map(|column| (column, column, 0xFFFF))?,
            };
            let from = |own: usize, flag: usize| if is_shared && flags & flag != 0 { own } else { 0 };
            let place = Place {
                row: (row + from(at.row, 0x8000)) & row_mask,
                column: (column + from(at.column, 0x4000)) & 0xFF,
            };
            Some((place, flags & 0x8000 == 0))
        };
        let (first, is_anchored) = corner(first_row)?;
        let last = if is_area { corner(last_row)?.0 } else { first };
        Some(Token::Cells {
            first,
            last,
            is_anchored,
        })
    }

    /// The first cell of the shared formula to which this formula refers.
    pub fn shared_formula(mut self) -> Option<Place> {
        (self.skip(2)?.byte()? == 0x01).then(|| self.place())?
    }
}
