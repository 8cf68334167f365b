//! Finding passages: by their words and by their meaning, exactly, in memory. Pure.
//!
//! Each document has a [`IndexSegment`]: made once, never changed, kept as a blob, the same on every node. A search goes through the
//! segments of the documents that the asker may see, and nothing else has a part in the ranking. All are
//! compared, so there is no approximate index that would have to be kept up; `troupe bench documents` says what that takes.
//!
//! # Layout
//! - [`segment`]: what is known of a document's passages; `words`: theirs; `vectors`: their meaning
//! - `stored`: a segment as bytes; [`projection`]: the small part of it that one question needs
//! - [`search`]: the ranking; [`named`]: among similar documents; [`whole`]: the rest of the document that a question names

pub mod named;
pub mod projection;
pub mod search;
pub mod segment;
mod stored;
mod vectors;
pub mod whole;
mod words;

pub use search::{
    AddressTerms, CANDIDATES, LexicalScores, PassageMatch, PassageSimilarity, SearchQuery, search,
};
pub use segment::{IndexSegment, PassageText, indexed};
pub use vectors::PassageVectors;
