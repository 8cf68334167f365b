//! What searches know of words. Pure.
//!
//! # Layout
//! - [`analysis`]: text → stems; [`letters`]: words without their accents; [`nouns`]: in the singular
//! - [`thesaurus`]: words and phrases with about the same meaning
//! - [`places`]: the time zones of places

pub mod analysis;
pub mod letters;
pub mod nouns;
pub mod places;
pub mod thesaurus;
