//! Making a [`RawValue`] of text that has been read already.
//!
//! serde_json makes one only of what it reads, and reads it for that to its end. It takes one from any reader, though, and
//! the reader here hands over the text as it is.

use serde::de::value::{BorrowedStrDeserializer, Error, StringDeserializer};
use serde::de::{Deserialize, DeserializeSeed, Deserializer, Error as _, MapAccess, Visitor};
use serde::forward_to_deserialize_any;
use serde_json::value::RawValue;

/// The raw value with this text, which must be valid JSON without surrounding white space.
pub(super) fn known(text: &str) -> Option<&RawValue> {
    // Should another version of serde_json want it in another way, it may read it itself.
    <&RawValue>::deserialize(RawValueDeserializer(BorrowedStrDeserializer::new(text)))
        .ok()
        .or_else(|| serde_json::from_str(text).ok())
}

/// As [`known`], in the memory of the text.
pub(super) fn known_owned(text: String) -> Option<Box<RawValue>> {
    Box::deserialize(RawValueDeserializer(StringDeserializer::new(text))).ok()
}

/// Contains the reader of the text.
struct RawValueDeserializer<Text>(Text);

impl<'de, Text: Deserializer<'de, Error = Error>> Deserializer<'de> for RawValueDeserializer<Text> {
    type Error = Error;

    /// A raw value expects a map with one member, whose name is the name of its type.
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_map(OneMember {
            name,
            text: Some(self.0),
        })
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.0.deserialize_any(visitor)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct seq
        tuple tuple_struct map struct enum identifier ignored_any
    }
}

struct OneMember<Text> {
    name: &'static str,
    text: Option<Text>,
}

impl<'de, Text: Deserializer<'de, Error = Error>> MapAccess<'de> for OneMember<Text> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Error> {
        seed.deserialize(BorrowedStrDeserializer::new(self.name))
            .map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Error> {
        seed.deserialize(self.text.take().ok_or_else(|| Error::missing_field(self.name))?)
    }
}
