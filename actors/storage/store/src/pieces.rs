//! Records in pieces: one above a certain size is kept as a head under its own key, which holds the beginning of the record,
//! and further pieces under keys of their own. The engine keeps small pages well and large ones badly (see `sled_engine`).
//! Pure; reading and writing them is the engine's.
//!
//! ```text
//! key                       head    magic (4)  version (8)  number of further pieces (2)  first bytes of the record
//! 0xff key number (2)       piece   version (8)  bytes of the record
//! ```
//! Numbers are big end; those of pieces begin with 0. No key of a record begins with 0xff (it is no UTF-8, and a log's keys
//! begin with letters): so all pieces come after all records, and a walk over records never meets one.
//!
//! Head and pieces are written in one batch, under a version that no other write has: who reads a head and finds pieces of
//! another version knows that the record has been replaced meanwhile, and reads its head again. What a record is worth is
//! for its envelope to say: a record whose pieces are missing is handed on short, and its checksum tells.

use super::engine::EngineError;

/// What the keys of pieces begin with, and those of records do not.
pub(super) const PIECE_KEY: u8 = 0xff;

/// No record begins so: an envelope begins with `TR`. One that did would be kept as a head without further pieces.
const HEAD_MAGIC: [u8; 4] = [0xff, b'T', b'P', 1];
const VERSION_BYTES: usize = 8;
const NUMBER_BYTES: usize = 2;
const HEAD_BYTES: usize = HEAD_MAGIC.len() + VERSION_BYTES + NUMBER_BYTES;

/// Tells the writes of a record from each other; random.
pub(super) type WriteId = [u8; VERSION_BYTES];

/// The head of a record in pieces.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PiecesHead<'a> {
    version: WriteId,
    /// How many pieces there are besides.
    pub(super) pieces: u16,
    /// The first bytes of the record.
    pub(super) beginning: &'a [u8],
}

impl<'a> PiecesHead<'a> {
    /// The head that this is; nothing when it is a record in one piece.
    pub(super) fn read(kept: &'a [u8]) -> Option<Self> {
        let rest = kept.strip_prefix(&HEAD_MAGIC)?;
        let (version, rest) = rest.split_first_chunk()?;
        let (pieces, beginning) = rest.split_first_chunk()?;
        Some(Self {
            version: *version,
            pieces: u16::from_be_bytes(*pieces),
            beginning,
        })
    }

    /// What a piece holds of the record, if it is one of this head's.
    pub(super) fn part<'p>(&self, piece: &'p [u8]) -> Option<&'p [u8]> {
        piece.strip_prefix(&self.version)
    }
}

/// The keys of the pieces with these numbers.
pub(super) fn piece_keys(key: &[u8], numbers: std::ops::Range<u16>) -> impl Iterator<Item = Vec<u8>> {
    let key = [&[PIECE_KEY], key].concat();
    numbers.map(move |number| [key.as_slice(), &number.to_be_bytes()].concat())
}

/// A record as it is kept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum StoredValue {
    /// As it is, under its key.
    Whole(Vec<u8>),
    Split {
        /// What is kept under its key.
        head: Vec<u8>,
        /// The others, in order.
        pieces: Vec<Vec<u8>>,
    },
}

impl StoredValue {
    /// How a record is kept where nothing is to have more than `bytes_max`, which is above what a head takes.
    ///
    /// # Errors
    /// When there would be more pieces than can be counted.
    pub(super) fn of(record: Vec<u8>, bytes_max: usize, version: WriteId) -> Result<Self, EngineError> {
        if record.len() <= bytes_max && !record.starts_with(&HEAD_MAGIC) {
            return Ok(Self::Whole(record));
        }
        let (beginning, rest) = record.split_at(record.len().min(bytes_max.saturating_sub(HEAD_BYTES)));
        let parts = rest.chunks(bytes_max.saturating_sub(VERSION_BYTES).max(1));
        let number = u16::try_from(parts.len());
        let number = number.map_err(|_| {
            EngineError(format!(
                "a record has {} bytes, more than the database can store",
                record.len()
            ))
        })?;
        Ok(Self::Split {
            head: [&HEAD_MAGIC, version.as_slice(), &number.to_be_bytes(), beginning].concat(),
            pieces: parts.map(|part| [version.as_slice(), part].concat()).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    const VERSION: WriteId = *b"version!";

    fn joined(kept: &StoredValue) -> Vec<u8> {
        let StoredValue::Split { head, pieces } = kept else {
            panic!("{kept:?} is not in pieces");
        };
        let head = PiecesHead::read(head).unwrap();
        assert_eq!(usize::from(head.pieces), pieces.len());
        let parts = pieces.iter().map(|piece| head.part(piece).unwrap());
        [head.beginning]
            .into_iter()
            .chain(parts)
            .collect::<Vec<_>>()
            .concat()
    }

    proptest! {
        #[test]
        fn a_record_comes_back_from_its_pieces_and_none_is_above_the_bound(
            record in proptest::collection::vec(any::<u8>(), 0..2_000),
            bytes_max in 16_usize..300,
        ) {
            match StoredValue::of(record.clone(), bytes_max, VERSION).unwrap() {
                StoredValue::Whole(whole) => {
                    prop_assert!(whole.len() <= bytes_max);
                    prop_assert_eq!(PiecesHead::read(&whole), None);
                    prop_assert_eq!(whole, record);
                }
                kept @ StoredValue::Split { .. } => {
                    prop_assert_eq!(joined(&kept), record);
                    let StoredValue::Split { head, pieces } = kept else { unreachable!() };
                    prop_assert!(head.len() <= bytes_max && pieces.iter().all(|piece| piece.len() <= bytes_max));
                }
            }
        }

        #[test]
        fn any_bytes_are_read_without_a_panic(bytes in proptest::collection::vec(any::<u8>(), 0..64)) {
            let _ = PiecesHead::read(&bytes);
            let _ = PiecesHead::read(&[&HEAD_MAGIC, bytes.as_slice()].concat());
        }
    }

    #[test]
    fn a_record_that_looks_like_a_head_is_still_a_record() {
        let StoredValue::Split { head, .. } = StoredValue::of(vec![0; 40], 30, VERSION).unwrap() else {
            panic!("40 bytes were kept as 30");
        };
        let kept = StoredValue::of(head.clone(), 1_000, VERSION).unwrap();
        assert_eq!(joined(&kept), head);
    }

    #[test]
    fn a_piece_of_another_version_is_not_taken() {
        let kept = |version| StoredValue::of(vec![7; 100], 50, version).unwrap();
        let StoredValue::Split { head, .. } = kept(VERSION) else {
            panic!("100 bytes were kept as 50");
        };
        let StoredValue::Split { pieces, .. } = kept(*b"another!") else {
            panic!("100 bytes were kept as 50");
        };
        assert_eq!(PiecesHead::read(&head).unwrap().part(&pieces[0]), None);
    }

    #[test]
    fn keys_of_pieces_are_in_order_and_after_every_key_of_text() {
        let keys: Vec<_> = piece_keys(b"a", 0..300).chain(piece_keys(b"b", 0..1)).collect();
        assert!(keys.is_sorted());
        assert!(keys[0].as_slice() > "\u{10ffff}".as_bytes());
    }
}
