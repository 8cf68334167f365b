//! Arguments of calls in one way of writing, so that equal calls are found equal. Pure.
//!
//! Members are sorted and white space is dropped. Numbers keep their text: `1` and `1.0` are different calls, since servers
//! may treat them differently.

use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::edit;

const DEPTH_MAX: usize = 64;

/// Why servers could read arguments in different ways.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AmbiguousArguments {
    #[error("its arguments are nested deeper than {} levels", DEPTH_MAX)]
    TooDeep,
    #[error("its arguments are not valid JSON ({0})")]
    Invalid(#[from] serde_json::Error),
    #[error("its arguments contain an object with two members of the same name")]
    RepeatedMember,
}

/// The arguments as they are compared.
pub(crate) fn of(arguments: &RawValue) -> Result<String, AmbiguousArguments> {
    let mut out = String::with_capacity(arguments.get().len());
    push(&mut out, arguments, DEPTH_MAX)?;
    Ok(out)
}

fn push(out: &mut String, value: &RawValue, depth_left: usize) -> Result<(), AmbiguousArguments> {
    let depth_left = depth_left.checked_sub(1).ok_or(AmbiguousArguments::TooDeep)?;
    let text = value.get();
    match text.as_bytes().first() {
        Some(b'{') => {
            let mut members = serde_json::from_str::<ObjectMembers<'_>>(text)?.0;
            members.sort_by(|(first, _), (second, _)| first.cmp(second));
            if members.windows(2).any(|pair| pair[0].0 == pair[1].0) {
                return Err(AmbiguousArguments::RepeatedMember);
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
            let items: Vec<&RawValue> = serde_json::from_str(text)?;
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
            let string: String = serde_json::from_str(text)?;
            edit::push_string(out, &string);
        }
        _ => out.push_str(text),
    }
    Ok(())
}

/// The members of an object in their order, repeated ones too.
struct ObjectMembers<'a>(Vec<(String, &'a RawValue)>);

impl<'de> Deserialize<'de> for ObjectMembers<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct OfObject;

        impl<'de> Visitor<'de> for OfObject {
            type Value = ObjectMembers<'de>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut members = Vec::new();
                while let Some(member) = map.next_entry()? {
                    members.push(member);
                }
                Ok(ObjectMembers(members))
            }
        }

        deserializer.deserialize_map(OfObject)
    }
}
