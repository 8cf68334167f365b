//! Requests whose type is stored as well. A request with an unknown field is refused, since the field may be a spelling
//! mistake. A stored record with an unknown field is read: a later version wrote it.

use std::fmt;

use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};

/// Rejects fields that `T` does not have.
#[derive(Debug, Clone, PartialEq)]
pub struct KnownFields<T>(pub T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for KnownFields<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut unknown = None;
        let value = serde_ignored::deserialize(deserializer, |path| {
            unknown.get_or_insert_with(|| path.to_string());
        })?;
        match unknown {
            None => Ok(Self(value)),
            Some(path) => Err(D::Error::custom(format!("unknown field `{path}`"))),
        }
    }
}

/// The names of a struct's fields as they are written, in the order of their declaration; none for other types.
pub fn field_names<'de, T: Deserialize<'de>>() -> &'static [&'static str] {
    match T::deserialize(FieldsOnly) {
        Err(FieldNames(names)) => names,
        Ok(_) => &[],
    }
}

/// Has no value. Reading a struct fails with the names of its fields.
struct FieldsOnly;

#[derive(Debug)]
struct FieldNames(&'static [&'static str]);

impl fmt::Display for FieldNames {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join(", "))
    }
}

impl std::error::Error for FieldNames {}

impl Error for FieldNames {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self(&[])
    }
}

impl<'de> Deserializer<'de> for FieldsOnly {
    type Error = FieldNames;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, FieldNames> {
        Err(FieldNames(&[]))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        _: V,
    ) -> Result<V::Value, FieldNames> {
        Err(FieldNames(fields))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

/// Distinguishes `null` from an absent field.
pub(crate) fn stated<'de, T, D>(value: D) -> Result<Option<Option<T>>, D::Error>
where
    T: Deserialize<'de>,
    D: Deserializer<'de>,
{
    Option::deserialize(value).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::virtual_server::VirtualItem;

    #[test]
    fn fields_are_named_as_they_are_written() {
        assert_eq!(
            field_names::<VirtualItem>()[..4],
            ["kind", "server", "name", "as"]
        );
        assert!(field_names::<String>().is_empty());
    }
}
