//! The index of a document's passages. Their text is not part of it; searches read it from the document's text.

use sha2::{Digest, Sha256};

use super::vectors::PassageVectors;
use super::words::{InvertedIndex, terms_of_all};
use crate::passages;
use crate::passages::{DocumentText, PassageLocation};
use troupe_reading::Kind;
use troupe_reading::tables::remarks;
use troupe_router::index::dense::{ONE, dot, exact, whole};

/// The first eight bytes of the SHA-256 of a passage's text. Equal texts share one vector.
pub type TextDigest = u64;

/// A passage as it is indexed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PassageText {
    /// Headings and text, as the embedding model gets them.
    pub text: String,
}

impl PassageText {
    /// The passage at a location in its document's text.
    pub fn of(place: &PassageLocation, text: &str) -> Self {
        let said = remarks::shown(place.of(text));
        Self {
            text: match &place.heading {
                Some(heading) => format!("{heading}\n{said}"),
                None => said.into_owned(),
            },
        }
    }

    pub fn digest(&self) -> TextDigest {
        let digest: [u8; 32] = Sha256::digest(&self.text).into();
        let (first, _) = digest.as_chunks::<8>();
        first.first().map_or(0, |bytes| u64::from_le_bytes(*bytes))
    }
}

/// A text cut into passages, indexed by their words.
pub fn indexed(text: &DocumentText, kind: Kind) -> (IndexSegment, Vec<PassageText>) {
    let places = passages::cut(text, kind);
    let passages: Vec<PassageText> = places
        .iter()
        .map(|place| PassageText::of(place, &text.text))
        .collect();
    let segment = IndexSegment::build(text.pages.len() as u32, &places, &passages);
    (segment, passages)
}

/// The passages of one document. Immutable.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct IndexSegment {
    /// Pages, slides or sheets; 0 for a text without.
    pub pages: u32,
    pub(super) places: Vec<StoredPlace>,
    pub(super) headings: Vec<String>,
    pub(super) digests: Vec<TextDigest>,
    pub(super) words: InvertedIndex,
    pub(super) vectors: PassageVectors,
    /// The image features of a picture; empty for other documents.
    pub(super) look: Vec<i16>,
    /// In a [projection](super::projection), in place of the vectors: the bits of each passage's cosine with the question.
    pub(super) cosine_bits: Vec<u32>,
}

/// A [`PassageLocation`] in compact form.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct StoredPlace {
    pub start: u32,
    pub end: u32,
    /// 0: none.
    pub page: u32,
    /// Which heading, from 1; 0: none.
    pub heading: u32,
}

impl IndexSegment {
    /// Indexes passages by their words; [`with_vectors`](Self::with_vectors) adds their meaning.
    pub fn build(pages: u32, places: &[PassageLocation], passages: &[PassageText]) -> Self {
        let mut segment = Self {
            pages,
            digests: passages.iter().map(PassageText::digest).collect(),
            words: InvertedIndex::build(terms_of_all(passages, |passage| passage.text.as_str())),
            ..Self::default()
        };
        for place in places {
            let heading = place.heading.as_ref().map_or(0, |heading| {
                // Passages below the same heading follow each other.
                if segment.headings.last() != Some(heading) {
                    segment.headings.push(heading.clone());
                }
                segment.headings.len() as u32
            });
            segment.places.push(StoredPlace {
                start: place.start,
                end: place.end,
                page: place.page.unwrap_or_default(),
                heading,
            });
        }
        segment
    }

    /// The same with terms that are made anew of the document's text.
    #[must_use]
    pub fn with_terms_of(self, text: &str) -> Self {
        let places = (0..self.len()).filter_map(|number| self.place(number));
        let passages: Vec<PassageText> = places.map(|place| PassageText::of(&place, text)).collect();
        let words = InvertedIndex::build(terms_of_all(&passages, |passage| passage.text.as_str()));
        Self { words, ..self }
    }

    /// The same with vectors, one for each passage; without any when there are more or fewer.
    #[must_use]
    pub fn with_vectors(self, vectors: PassageVectors) -> Self {
        let fits = vectors.len() == self.places.len();
        Self {
            vectors: if fits { vectors } else { PassageVectors::default() },
            ..self
        }
    }

    /// The same without vectors, for nodes that compare vectors on a server.
    #[must_use]
    pub fn without_vectors(self) -> Self {
        self.with_vectors(PassageVectors::default())
    }

    /// The same with a picture's features: [`PictureAnalysis::look`](troupe_multimodal::vision::PictureAnalysis::look).
    #[must_use]
    pub fn with_look(self, look: &[f32]) -> Self {
        let look = whole(look);
        Self { look, ..self }
    }

    /// Whether the document is a picture with features.
    pub fn has_look(&self) -> bool {
        !self.look.is_empty()
    }

    /// How much two pictures look alike: 1 for the same, about 0 for any two; nothing where one is none.
    pub fn likeness(&self, other: &Self) -> Option<f32> {
        let is_comparable = self.has_look() && self.look.len() == other.look.len();
        is_comparable.then(|| dot(&self.look, &other.look) as f32 / (ONE * ONE))
    }

    /// How many passages there are.
    pub fn len(&self) -> usize {
        self.words.lengths.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.words.lengths.is_empty()
    }

    /// Whether there are rows of tables: their headings end with the names of the columns.
    pub fn has_tables(&self) -> bool {
        self.headings.iter().any(|heading| heading.ends_with('|'))
    }

    /// Whether they can be found by their meaning.
    pub fn has_vectors(&self) -> bool {
        !self.vectors.is_empty() || self.is_empty()
    }

    /// Where a passage is.
    pub fn place(&self, number: usize) -> Option<PassageLocation> {
        let stored = self.places.get(number)?;
        let heading = (stored.heading as usize).checked_sub(1);
        Some(PassageLocation {
            start: stored.start,
            end: stored.end,
            page: Some(stored.page).filter(|page| *page > 0),
            heading: heading.and_then(|at| self.headings.get(at).cloned()),
        })
    }

    /// The number of the passage at a place in the text, in bytes, or before it.
    pub fn passage_at(&self, at: u32) -> usize {
        self.places
            .partition_point(|place| place.start <= at)
            .saturating_sub(1)
    }

    /// The vector of a passage, of length 1.
    pub fn vector(&self, number: usize) -> Option<Vec<f32>> {
        self.vectors.get(number).map(exact)
    }

    /// Whether it has a passage with one of these digests.
    pub fn has_any(&self, wanted: impl Fn(TextDigest) -> bool) -> bool {
        self.digests.iter().any(|digest| wanted(*digest))
    }

    /// The vectors by the digests of their passages.
    pub fn known_vectors(&self) -> impl Iterator<Item = (TextDigest, &[i16])> {
        let digests = self.digests.iter().enumerate();
        digests.filter_map(move |(number, digest)| Some((*digest, self.vectors.get(number)?)))
    }

    /// Its approximate size in memory, in bytes.
    pub fn bytes(&self) -> usize {
        let headings: usize = self.headings.iter().map(|heading| heading.len() + 24).sum();
        self.places.len() * 26
            + headings
            + self.words.terms.len() * 8
            + self.words.postings.len() * 4
            + (self.vectors.numbers.len() + self.look.len()) * 2
    }
}
