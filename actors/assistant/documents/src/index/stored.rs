//! A segment as bytes: a mark, the length of each list, then the lists, little end first; last, for pictures, what they look like.
//! Reading one is little more than copying it, so that a search can load what it needs.

use super::segment::{IndexSegment, StoredPlace};
use super::vectors::PassageVectors;
use super::words::{InvertedIndex, Posting};

/// The mark, and the version of what follows.
const MARK: &[u8; 8] = b"passage1";

impl IndexSegment {
    /// The segment as bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let headings = self.headings.join("\n");
        let mut bytes = MARK.to_vec();
        let counts = [
            self.pages as usize,
            self.places.len(),
            headings.len(),
            self.words.terms.len(),
            self.words.postings.len(),
            self.vectors.dimensions,
            self.vectors.numbers.len(),
        ];
        counts
            .iter()
            .for_each(|count| bytes.extend((*count as u32).to_le_bytes()));
        for place in &self.places {
            for number in [place.start, place.end, place.page, place.heading] {
                bytes.extend(number.to_le_bytes());
            }
        }
        bytes.extend(headings.as_bytes());
        self.digests
            .iter()
            .for_each(|digest| bytes.extend(digest.to_le_bytes()));
        self.words
            .terms
            .iter()
            .for_each(|term| bytes.extend(term.to_le_bytes()));
        self.words
            .begins
            .iter()
            .for_each(|begin| bytes.extend(begin.to_le_bytes()));
        for Posting { passage, count } in &self.words.postings {
            bytes.extend(passage.to_le_bytes());
            bytes.push(*count);
        }
        self.words
            .lengths
            .iter()
            .for_each(|length| bytes.extend(length.to_le_bytes()));
        let numbers = self.vectors.numbers.iter().chain(&self.look);
        numbers.for_each(|number| bytes.extend(number.to_le_bytes()));
        bytes
    }

    /// The segment in these bytes; nothing if they are damaged or of another version.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let mut rest = ByteCursor(bytes.strip_prefix(MARK)?);
        let counts = rest.list(7, u32::from_le_bytes)?;
        let [pages, places, headings, terms, postings, dimensions, numbers] =
            <[u32; 7]>::try_from(counts).ok()?.map(|count| count as usize);
        let place = |bytes: [u8; 16]| {
            let (numbers, _) = bytes.as_chunks::<4>();
            let number = |at: usize| numbers.get(at).map_or(0, |bytes| u32::from_le_bytes(*bytes));
            StoredPlace {
                start: number(0),
                end: number(1),
                page: number(2),
                heading: number(3),
            }
        };
        let segment = Self {
            pages: pages as u32,
            places: rest.list(places, place)?,
            headings: rest.lines(headings)?,
            digests: rest.list(places, u64::from_le_bytes)?,
            words: InvertedIndex {
                terms: rest.list(terms, u32::from_le_bytes)?,
                begins: rest.list(terms + 1, u32::from_le_bytes)?,
                postings: rest.list(postings, |[low, high, count]| Posting {
                    passage: u16::from_le_bytes([low, high]),
                    count,
                })?,
                lengths: rest.list(places, u16::from_le_bytes)?,
            },
            vectors: PassageVectors {
                dimensions,
                numbers: rest.list(numbers, i16::from_le_bytes)?,
            },
            look: rest.list(rest.0.len() / size_of::<i16>(), i16::from_le_bytes)?,
            cosine_bits: Vec::new(),
        };
        let has_all_vectors = numbers == 0 || numbers == dimensions.checked_mul(places)?;
        (rest.0.is_empty() && has_all_vectors && segment.words.is_sound()).then_some(segment)
    }
}

struct ByteCursor<'a>(&'a [u8]);

impl ByteCursor<'_> {
    fn take(&mut self, length: usize) -> Option<&[u8]> {
        let (taken, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(taken)
    }

    fn list<const BYTES: usize, T>(
        &mut self,
        count: usize,
        item: impl Fn([u8; BYTES]) -> T,
    ) -> Option<Vec<T>> {
        let (items, _) = self.take(count.checked_mul(BYTES)?)?.as_chunks::<BYTES>();
        Some(items.iter().map(|bytes| item(*bytes)).collect())
    }

    fn lines(&mut self, length: usize) -> Option<Vec<String>> {
        let text = std::str::from_utf8(self.take(length)?).ok()?;
        let is_empty = text.is_empty();
        if is_empty {
            return Some(Vec::new());
        }
        Some(text.split('\n').map(str::to_owned).collect())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::super::segment::PassageText;
    use super::*;
    use crate::passages::{DocumentText, cut};
    use troupe_reading::Kind;

    fn segment(vectors: bool) -> IndexSegment {
        let text = "# One\n\nA first text.\n\n# Two\n\nA second text.\n".repeat(40);
        let pages = vec![0, 900];
        let document = DocumentText { text, pages };
        let places = cut(&document, Kind::Markdown);
        let passages: Vec<PassageText> = places
            .iter()
            .map(|place| PassageText::of(place, &document.text))
            .collect();
        let segment = IndexSegment::build(2, &places, &passages);
        if vectors {
            let vectors = vec![vec![1, 2, 3]; places.len()];
            segment.with_vectors(PassageVectors::of(&vectors).unwrap())
        } else {
            segment
        }
    }

    #[test]
    fn segment_is_read_as_it_was_written() {
        let picture = IndexSegment::build(0, &[], &[]).with_look(&[1.0, -2.0, 1.0]);
        for segment in [
            segment(false),
            segment(true),
            IndexSegment::build(0, &[], &[]),
            picture,
        ] {
            assert_eq!(IndexSegment::from_bytes(&segment.to_bytes()), Some(segment));
        }
        assert!(segment(true).has_vectors() && !segment(false).has_vectors());
    }

    #[test]
    fn pictures_are_alike_and_texts_are_none() {
        let [one, same, other] = [[1.0, -2.0, 1.0], [2.0, -4.0, 2.0], [1.0, 0.0, -1.0]]
            .map(|look| segment(false).with_look(&look));
        assert!((one.likeness(&same).unwrap() - 1.0).abs() < 1e-3);
        assert!(one.likeness(&other).unwrap().abs() < 1e-3);
        assert_eq!(one.likeness(&segment(true)), None);
        assert_eq!(segment(true).likeness(&segment(true)), None);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        fn damaged_bytes_never_panic(at in 0_usize..4_000, byte: u8, cut in 0_usize..4_000) {
            let mut bytes = segment(true).to_bytes();
            if let Some(damaged) = bytes.get_mut(at) {
                *damaged = byte;
            }
            if let Some(segment) = IndexSegment::from_bytes(&bytes) {
                let question = super::super::SearchQuery::new("first text", Some(&[1.0, 0.0, 0.0]));
                super::super::search(&[&segment], &question, 5);
            }
            bytes.truncate(cut);
            let _ = IndexSegment::from_bytes(&bytes);
        }
    }
}
