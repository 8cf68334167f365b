//! Arguments of calls in one way of writing, so that equal calls are found equal. Pure.
//!
//! Members are sorted and white space is dropped. Numbers keep their text: `1` and `1.0` are different calls, since servers
//! may treat them differently.

use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::edit;

use super::ApprovalError;

/// The longest arguments that a person can approve.
pub(super) const ARGUMENT_BYTES_MAX: usize = 32 * 1024;
const DEPTH_MAX: usize = 64;

/// The arguments as they are compared and shown.
///
/// # Errors
/// [`ApprovalError::Unclear`] if servers could read them differently, or a person could not read them.
pub(super) fn canonical(arguments: Option<&RawValue>) -> Result<String, ApprovalError> {
    let Some(arguments) = arguments else {
        return Ok("{}".to_owned());
    };
    if arguments.get().len() > ARGUMENT_BYTES_MAX {
        let reason = format!(
            "the call cannot be approved, because its arguments exceed {ARGUMENT_BYTES_MAX} \
             bytes; send shorter arguments"
        );
        return Err(ApprovalError::Unclear(reason));
    }
    let mut out = String::with_capacity(arguments.get().len());
    push(&mut out, arguments, DEPTH_MAX)?;
    Ok(out)
}

fn push(out: &mut String, value: &RawValue, depth_left: usize) -> Result<(), ApprovalError> {
    let unclear = |reason: &str| ApprovalError::Unclear(reason.to_owned());
    let depth_left = depth_left.checked_sub(1).ok_or_else(|| {
        unclear(&format!(
            "the call cannot be approved, because its arguments are nested deeper than {DEPTH_MAX} levels"
        ))
    })?;
    let text = value.get();
    let unreadable = |error: serde_json::Error| {
        unclear(&format!(
            "the call cannot be approved, because its arguments are not valid JSON ({error})"
        ))
    };
    match text.as_bytes().first() {
        Some(b'{') => {
            let mut members = serde_json::from_str::<Members<'_>>(text).map_err(unreadable)?.0;
            members.sort_by(|(first, _), (second, _)| first.cmp(second));
            if members.windows(2).any(|pair| pair[0].0 == pair[1].0) {
                return Err(unclear(
                    "the call cannot be approved, because its arguments contain an object with two members \
                     of the same name",
                ));
            }
            out.push('{');
            for (index, (name, value)) in members.into_iter().enumerate() {
                if index > 0 {
                    out.push(',');
                }
                edit::push_string(out, &name);
                out.push(':');
                push(out, value, depth_left)?;
            }
            out.push('}');
        }
        Some(b'[') => {
            let items: Vec<&RawValue> = serde_json::from_str(text).map_err(unreadable)?;
            out.push('[');
            for (index, item) in items.into_iter().enumerate() {
                if index > 0 {
                    out.push(',');
                }
                push(out, item, depth_left)?;
            }
            out.push(']');
        }
        Some(b'"') => {
            let string: String = serde_json::from_str(text).map_err(unreadable)?;
            edit::push_string(out, &string);
        }
        _ => out.push_str(text),
    }
    Ok(())
}

/// The members of an object in their order, repeated ones too.
struct Members<'a>(Vec<(String, &'a RawValue)>);

impl<'de> Deserialize<'de> for Members<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct OfObject;

        impl<'de> Visitor<'de> for OfObject {
            type Value = Members<'de>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut members = Vec::new();
                while let Some(member) = map.next_entry()? {
                    members.push(member);
                }
                Ok(Members(members))
            }
        }

        deserializer.deserialize_map(OfObject)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn of(text: &str) -> Result<String, ApprovalError> {
        canonical(Some(serde_json::from_str(text).unwrap()))
    }

    #[test]
    fn equal_arguments_are_written_equally() {
        let first = of(r#"{ "b" : [1, "\u0061"], "a":{"y":null,"x":{}} }"#).unwrap();
        assert_eq!(first, r#"{"a":{"x":{},"y":null},"b":[1,"a"]}"#);
        assert_eq!(of(&first).unwrap(), first);
        assert_eq!(of("{ }").unwrap(), canonical(None).unwrap());
    }

    #[test]
    fn other_numbers_are_other_arguments() {
        let numbers = [
            "1",
            "1.0",
            "1e0",
            "12345678901234567890123",
            "12345678901234567890124",
        ];
        let mut written: Vec<String> = numbers.iter().map(|number| of(number).unwrap()).collect();
        written.dedup();
        assert_eq!(written, numbers);
    }

    #[test]
    fn arguments_that_can_be_read_in_two_ways_are_refused() {
        assert!(of(r#"{"a":1,"\u0061":2}"#).is_err());
        assert!(of(&format!("{}{}", "[".repeat(80), "]".repeat(80))).is_err());
        assert!(of(&format!("{:?}", "x".repeat(ARGUMENT_BYTES_MAX))).is_err());
    }
}
