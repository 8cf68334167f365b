//! The bound on nesting.
//!
//! Nothing on the forwarding path recurses over a message (raw values are scanned with a heap stack), but later
//! readers may. The bound is the one of serde_json for values, so whatever passes can also be read as one.

/// Maximum nesting depth of arrays and objects.
pub const DEPTH_MAX: usize = 128;

/// Whether arrays and objects nest deeper than [`DEPTH_MAX`]. The text need not be valid JSON.
pub(super) fn is_too_deep(text: &[u8]) -> bool {
    // Counting brackets is many times faster than following them, and most messages have few.
    let opening: usize = text.chunks(COUNTED_AT_ONCE).map(opening_in).sum();
    opening > DEPTH_MAX && deepest(text) > DEPTH_MAX
}

/// Number of bytes that a one-byte counter can count. The compiler then vectorises the loop.
const COUNTED_AT_ONCE: usize = u8::MAX as usize;

fn opening_in(text: &[u8]) -> usize {
    // The two differ in one bit.
    let is_opening = |byte: &u8| u8::from(byte | 0x20 == b'{');
    usize::from(text.iter().map(is_opening).sum::<u8>())
}

fn deepest(text: &[u8]) -> usize {
    let mut depth = 0_usize;
    let mut deepest = 0_usize;
    let mut in_string = false;
    let mut escaped = false;
    for &byte in text {
        if in_string {
            match byte {
                _ if escaped => escaped = false,
                b'\\' => escaped = true,
                b'"' => in_string = false,
                _ => {}
            }
            continue;
        }
        match byte {
            b'"' => in_string = true,
            b'{' | b'[' => {
                depth += 1;
                deepest = deepest.max(depth);
            }
            b'}' | b']' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    deepest
}
