//! The encodings that RTF names by numbers. Pure.

use crate::charset::{Encoding, code_page_of};

pub const WESTERN: Encoding = Encoding::Web(encoding_rs::WINDOWS_1252);

pub fn of_code_page(number: i32) -> Option<Encoding> {
    Encoding::named(&format!("cp{number}"))
}

/// The encoding of a font's character set.
pub fn of_character_set(number: i32) -> Option<Encoding> {
    of_code_page(match number {
        0 => 1252,
        77 => 10_000,
        163 => 1258,
        254 => 437,
        255 => 850,
        _ => code_page_of(number.try_into().ok()?)?.into(),
    })
}
