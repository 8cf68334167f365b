//! Reassembly of large frames from their pieces.

use bytes::Bytes;
use troupe_protocol::cluster::frame::FRAME_OVERHEAD_BYTES_MAX;
use troupe_protocol::wire::MESSAGE_BYTES_MAX;

/// Size limit of a frame.
const FRAME_BYTES_MAX: usize = MESSAGE_BYTES_MAX + FRAME_OVERHEAD_BYTES_MAX;

/// The large frame that is being received from a peer: at most one.
#[derive(Debug, Default)]
pub(super) struct FrameAssembly(Option<PartialFrame>);

#[derive(Debug)]
struct PartialFrame {
    total: usize,
    bytes: Vec<u8>,
}

/// Why pieces do not form a valid frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum AssemblyError {
    #[error("a frame has {0} bytes; the limit is {FRAME_BYTES_MAX}")]
    TooLarge(usize),
    #[error("a large frame begins before the previous one ends")]
    Unfinished,
    #[error("unexpected piece of a large frame")]
    Stray,
}

impl FrameAssembly {
    /// The first piece of a frame; the frame if it is whole.
    pub(super) fn begin(&mut self, total: u32, piece: &[u8]) -> Result<Option<Bytes>, AssemblyError> {
        let total = total as usize;
        if self.0.is_some() {
            return Err(AssemblyError::Unfinished);
        }
        if total > FRAME_BYTES_MAX {
            return Err(AssemblyError::TooLarge(total));
        }
        // Allocate as pieces arrive, so that a peer cannot reserve memory merely by announcing a large frame.
        self.0 = Some(PartialFrame {
            total,
            bytes: Vec::with_capacity(total.min(2 * piece.len())),
        });
        self.add(piece)
    }

    /// A further piece; the frame if it is whole.
    pub(super) fn add(&mut self, piece: &[u8]) -> Result<Option<Bytes>, AssemblyError> {
        let partial = self.0.as_mut().ok_or(AssemblyError::Stray)?;
        if partial.bytes.len() + piece.len() > partial.total {
            return Err(AssemblyError::Stray);
        }
        partial.bytes.extend_from_slice(piece);
        let is_whole = partial.bytes.len() == partial.total;
        Ok(self
            .0
            .take_if(|_| is_whole)
            .map(|partial| Bytes::from(partial.bytes)))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn pieces_make_a_frame() {
        let mut assembly = FrameAssembly::default();
        assert_eq!(assembly.begin(5, b"ab").unwrap(), None);
        assert_eq!(assembly.add(b"cd").unwrap(), None);
        assert_eq!(assembly.add(b"e").unwrap().as_deref(), Some(&b"abcde"[..]));
        assert_eq!(assembly.begin(1, b"x").unwrap().as_deref(), Some(&b"x"[..]));
    }

    #[test]
    fn invalid_pieces_are_refused() {
        let mut assembly = FrameAssembly::default();
        assert_eq!(assembly.add(b"x"), Err(AssemblyError::Stray));
        let too_large = u32::MAX;
        assert_eq!(
            assembly.begin(too_large, b"x"),
            Err(AssemblyError::TooLarge(too_large as usize))
        );
        assert_eq!(assembly.begin(3, b"x").unwrap(), None);
        assert_eq!(assembly.begin(3, b"x"), Err(AssemblyError::Unfinished));
        assert_eq!(assembly.add(b"xyz"), Err(AssemblyError::Stray));
    }
}
