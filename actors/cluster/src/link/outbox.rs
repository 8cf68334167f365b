//! The send queue of a connection, and the order in which frames leave it.
//!
//! Small frames accumulate in one batch while the previous batch is written, and overtake large ones. Large
//! frames are split into pieces, and only as many bytes of pieces are in flight as the peer consumes in about
//! a round trip. That bounds head-of-line blocking: a small frame never waits behind more, whether here, in
//! the socket's buffer or at the peer.
//!
//! Frames of one request keep their order within a size class, but not between the classes.

use std::collections::VecDeque;

use bytes::Bytes;
use troupe_protocol::cluster::frame::{BATCH_HEAD_BYTES_MAX, BatchHead, Frame};

use super::settings::{BULK_FLIGHT_BYTES_MIN, PIECE_BYTES_MAX};

/// This many consumed bytes of small frames are acknowledged in a batch of their own.
const SMALL_TAKEN_TOLD: u32 = 32 * 1024;
/// This many consumed bytes of pieces are acknowledged in a batch of their own: twice per smallest window.
const BULK_TAKEN_TOLD: u32 = PIECE_BYTES_MAX as u32;

/// How many bytes of frames may accumulate while the outbox is corked.
const CORKED_BYTES_MAX: usize = 8 * 1024;

/// The send queue of a connection.
#[derive(Debug)]
pub(super) struct Outbox {
    /// The key by which the peer identifies the connection.
    key: u64,
    /// The frames of the next batch.
    small: Vec<u8>,
    large: VecDeque<LargeFrame>,
    /// Whether sending is delayed because more frames are about to be queued.
    is_corked: bool,
    bulk_flight_bytes: usize,
    /// Bytes consumed and not yet acknowledged to the peer.
    small_bytes_taken: u32,
    bulk_bytes_taken: u32,
}

/// A large frame: what precedes its payload, the payload, and how much of both is sent.
#[derive(Debug)]
struct LargeFrame {
    head: Vec<u8>,
    payload: Bytes,
    sent: usize,
}

impl LargeFrame {
    fn total(&self) -> usize {
        self.head.len() + self.payload.len()
    }

    fn next_piece_bytes(&self) -> usize {
        PIECE_BYTES_MAX.min(self.total() - self.sent)
    }

    /// The next piece; it may lie partly in the head.
    fn next_piece(&mut self) -> Vec<u8> {
        let until = self.sent + self.next_piece_bytes();
        let in_head = self.sent.min(self.head.len())..until.min(self.head.len());
        let in_payload = self.sent.saturating_sub(self.head.len())..until.saturating_sub(self.head.len());
        let mut piece = Vec::with_capacity(until - self.sent);
        piece.extend_from_slice(&self.head[in_head]);
        piece.extend_from_slice(&self.payload[in_payload]);
        self.sent = until;
        piece
    }
}

impl Outbox {
    pub(super) fn new(key: u64) -> Self {
        Self {
            key,
            small: Vec::new(),
            large: VecDeque::new(),
            is_corked: false,
            bulk_flight_bytes: 0,
            small_bytes_taken: 0,
            bulk_bytes_taken: 0,
        }
    }

    /// Queues a frame for the next batch.
    pub(super) fn push_small(&mut self, frame: &Frame<'_>) {
        frame.put(&mut self.small);
    }

    /// Appends a frame that is sent in pieces, after the earlier ones. `frame` is without its payload.
    pub(super) fn push_large(&mut self, frame: &Frame<'_>, payload: Bytes) {
        let mut head = Vec::with_capacity(64);
        frame.put_head(&mut head, payload.len());
        self.large.push_back(LargeFrame {
            head,
            payload,
            sent: 0,
        });
    }

    /// Delays sending while a batch of the peer is processed, so that the responses share a batch, up to
    /// [`CORKED_BYTES_MAX`].
    pub(super) fn cork(&mut self) {
        self.is_corked = true;
    }

    /// Acknowledges bytes of the peer's frames. Frames that were queued meanwhile may go with it.
    pub(super) fn took(&mut self, small_bytes: u32, bulk_bytes: u32) {
        self.is_corked = false;
        self.small_bytes_taken = self.small_bytes_taken.saturating_add(small_bytes);
        self.bulk_bytes_taken = self.bulk_bytes_taken.saturating_add(bulk_bytes);
    }

    /// The peer has consumed this number of bytes of pieces.
    pub(super) fn peer_took_bulk(&mut self, bytes: u32) {
        self.bulk_flight_bytes = self.bulk_flight_bytes.saturating_sub(bytes as usize);
    }

    /// The next batch for the stream, if there is something to send. Called once the previous batch is
    /// written, so that frames accumulate meanwhile.
    pub(super) fn next_batch(&mut self, bulk_flight_bytes_max: usize) -> Option<Vec<u8>> {
        if self.is_corked && self.small.len() < CORKED_BYTES_MAX {
            return None;
        }
        if self.small.is_empty() && !self.put_piece(bulk_flight_bytes_max) && !self.has_much_to_tell() {
            return None;
        }
        let head = BatchHead {
            key: self.key,
            small_bytes_taken: std::mem::take(&mut self.small_bytes_taken),
            bulk_bytes_taken: std::mem::take(&mut self.bulk_bytes_taken),
        };
        let mut batch = Vec::with_capacity(BATCH_HEAD_BYTES_MAX + self.small.len());
        head.put(&mut batch);
        batch.append(&mut self.small);
        self.small.shrink_to(2 * PIECE_BYTES_MAX);
        Some(batch)
    }

    /// Puts the next piece into the batch; alone, so that no small frame waits for its transfer. False if no
    /// piece may be sent.
    fn put_piece(&mut self, bulk_flight_bytes_max: usize) -> bool {
        let flight_bytes_max = bulk_flight_bytes_max.max(BULK_FLIGHT_BYTES_MIN);
        let flight_bytes = self.bulk_flight_bytes;
        let may_go = |large: &&mut LargeFrame| {
            flight_bytes == 0 || flight_bytes + large.next_piece_bytes() <= flight_bytes_max
        };
        let Some(large) = self.large.front_mut().filter(may_go) else {
            return false;
        };
        let is_first = large.sent == 0;
        let total_bytes = u32::try_from(large.total()).unwrap_or(u32::MAX);
        let piece = large.next_piece();
        if large.sent == large.total() {
            self.large.pop_front();
        }
        self.bulk_flight_bytes += piece.len();
        let frame = if is_first {
            Frame::Begin {
                total_bytes,
                piece: &piece,
            }
        } else {
            Frame::More { piece: &piece }
        };
        frame.put(&mut self.small);
        true
    }

    fn has_much_to_tell(&self) -> bool {
        self.small_bytes_taken >= SMALL_TAKEN_TOLD || self.bulk_bytes_taken >= BULK_TAKEN_TOLD
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn cancel(number: u64) -> Frame<'static> {
        Frame::Cancel { number }
    }

    fn large(outbox: &mut Outbox, number: u64, payload_bytes: usize) {
        let frame = Frame::Answer { number, payload: &[] };
        outbox.push_large(&frame, Bytes::from(vec![7; payload_bytes]));
    }

    /// The head of a batch, and its frames as text.
    fn read(batch: &[u8]) -> (BatchHead, Vec<String>) {
        let (head, frames) = BatchHead::split(batch).unwrap();
        let names = frames.map(|frame| match frame.unwrap() {
            Frame::Cancel { number } => format!("small {number}"),
            Frame::Begin { piece, .. } => format!("begin {}", piece.len()),
            Frame::More { piece } => format!("more {}", piece.len()),
            other => format!("{other:?}"),
        });
        (head, names.collect())
    }

    fn next(outbox: &mut Outbox) -> Option<Vec<String>> {
        let batch = outbox.next_batch(0)?;
        Some(read(&batch).1)
    }

    #[test]
    fn small_frames_are_sent_in_one_batch() {
        let mut outbox = Outbox::new(5);
        for number in 2..5 {
            outbox.push_small(&cancel(number));
        }
        let (head, frames) = read(&outbox.next_batch(0).unwrap());
        assert_eq!(head.key, 5);
        assert_eq!(frames, ["small 2", "small 3", "small 4"]);
        assert_eq!(outbox.next_batch(0), None);
    }

    #[test]
    fn answers_to_a_batch_go_together_unless_they_become_many() {
        let mut outbox = Outbox::new(1);
        outbox.cork();
        outbox.push_small(&cancel(1));
        assert_eq!(next(&mut outbox), None);
        outbox.took(0, 0);
        assert_eq!(next(&mut outbox).unwrap(), ["small 1"]);
        outbox.cork();
        for number in 0..CORKED_BYTES_MAX as u64 / 3 {
            outbox.push_small(&cancel(number));
        }
        assert!(next(&mut outbox).is_some());
    }

    #[test]
    fn a_small_frame_goes_between_the_pieces_of_a_large_one() {
        let mut outbox = Outbox::new(1);
        large(&mut outbox, 1, PIECE_BYTES_MAX + 100);
        assert_eq!(next(&mut outbox).unwrap(), [format!("begin {PIECE_BYTES_MAX}")]);
        outbox.push_small(&cancel(2));
        assert_eq!(next(&mut outbox).unwrap(), ["small 2"]);
        // Four bytes of head came with the first piece.
        assert_eq!(next(&mut outbox).unwrap(), ["more 104"]);
        assert_eq!(next(&mut outbox), None);
    }

    #[test]
    fn bytes_of_pieces_in_flight_are_bounded() {
        let mut outbox = Outbox::new(1);
        large(&mut outbox, 1, 10 * BULK_FLIGHT_BYTES_MIN);
        let sent = std::iter::from_fn(|| next(&mut outbox)).count();
        assert_eq!(sent, BULK_FLIGHT_BYTES_MIN / PIECE_BYTES_MAX);
        outbox.push_small(&cancel(2));
        assert_eq!(
            next(&mut outbox).unwrap(),
            ["small 2"],
            "small ones are not held up"
        );
        outbox.peer_took_bulk(PIECE_BYTES_MAX as u32);
        assert_eq!(next(&mut outbox).unwrap(), [format!("more {PIECE_BYTES_MAX}")]);
        assert_eq!(next(&mut outbox), None);
    }

    #[test]
    fn consumed_bytes_are_reported_with_the_next_batch_or_when_many() {
        let mut outbox = Outbox::new(1);
        outbox.took(100, 0);
        assert_eq!(outbox.next_batch(0), None);
        outbox.push_small(&cancel(1));
        let (head, _) = read(&outbox.next_batch(0).unwrap());
        assert_eq!((head.small_bytes_taken, head.bulk_bytes_taken), (100, 0));
        outbox.took(0, BULK_TAKEN_TOLD);
        let (head, frames) = read(&outbox.next_batch(0).unwrap());
        assert_eq!(
            (head.small_bytes_taken, head.bulk_bytes_taken),
            (0, BULK_TAKEN_TOLD)
        );
        assert!(frames.is_empty());
    }

    #[test]
    fn the_pieces_make_up_the_frame() {
        let mut outbox = Outbox::new(1);
        large(&mut outbox, 9, 3 * PIECE_BYTES_MAX);
        let mut whole = Vec::new();
        while let Some(batch) = outbox.next_batch(usize::MAX) {
            for frame in BatchHead::split(&batch).unwrap().1 {
                match frame.unwrap() {
                    Frame::Begin { piece, .. } | Frame::More { piece } => whole.extend_from_slice(piece),
                    other => panic!("{other:?}"),
                }
            }
        }
        let (frame, rest) = Frame::split(&whole).unwrap();
        assert!(rest.is_empty());
        assert!(
            matches!(frame, Frame::Answer { number: 9, payload } if payload.len() == 3 * PIECE_BYTES_MAX)
        );
    }
}
