//! Sound as nodes send it to each other.

use std::sync::Arc;

use bytes::Bytes;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Samples that are encoded as one block of bytes, since encoding them one by one delays an answer. All supported processors are
/// little-endian.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct PackedSamples(pub Arc<[f32]>);

impl Serialize for PackedSamples {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(bytemuck::cast_slice(&self.0))
    }
}

impl<'de> Deserialize<'de> for PackedSamples {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = Bytes::deserialize(deserializer)?;
        if !bytes.len().is_multiple_of(size_of::<f32>()) {
            return Err(D::Error::invalid_length(bytes.len(), &"whole samples"));
        }
        let mut samples = vec![0.0_f32; bytes.len() / size_of::<f32>()];
        bytemuck::cast_slice_mut(&mut samples).copy_from_slice(&bytes);
        Ok(Self(samples.into()))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::wire::{decode_body, encode_body};

    use super::*;

    #[test]
    fn samples_keep_their_bytes() {
        let samples = PackedSamples([1.0, -2.0].into());
        let bytes = encode_body(&samples).unwrap();
        assert_eq!(bytes[..], [8, 0, 0, 0x80, 0x3f, 0, 0, 0, 0xc0]);
        assert_eq!(decode_body::<PackedSamples>(&bytes).unwrap(), samples);
        decode_body::<PackedSamples>(&[3, 0, 0, 0]).unwrap_err();
    }
}
