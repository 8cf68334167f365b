//! Names of members that mean something: servers do not all read the same object in the same way. Pure.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::edit;

use super::view::NotOffered;

/// A name as servers compare it that do not regard case (those in Go read JSON so, and take the last that fits).
pub fn folded(name: &str) -> String {
    folding(name).collect()
}

fn folding(name: &str) -> impl Iterator<Item = char> {
    let folded = name.chars().map(|c| if c == 'ſ' { 's' } else { c });
    folded.flat_map(char::to_lowercase)
}

/// Refuses an object with a member that some servers take for another of these, which alone was looked at here.
///
/// # Errors
/// [`NotOffered`].
pub fn check_members(object: &RawValue, looked_at: &[&str]) -> Result<(), NotOffered> {
    let members = keys_of(object).ok_or(NotOffered::Unreadable)?;
    let is_ambiguous = |member: &String| {
        let folded = folded(member);
        looked_at
            .iter()
            .any(|name| folded == *name && member.as_str() != *name)
    };
    match members.into_iter().find(is_ambiguous) {
        Some(member) => Err(NotOffered::Ambiguous(member)),
        None => Ok(()),
    }
}

/// As [`check_members`]; refuses members of the same name, too, of which some servers take the first and others the last.
///
/// # Errors
/// [`NotOffered`].
pub fn check_unique<const N: usize>(object: &RawValue, looked_at: [&str; N]) -> Result<(), NotOffered> {
    if !object.get().starts_with('{') {
        return Err(NotOffered::Unreadable);
    }
    let mut seen = [false; N];
    for member in edit::names(object) {
        let mut known = looked_at.iter().zip(&mut seen);
        let known = known.find(|(name, _)| folding(&member).eq(name.chars()));
        if let Some((name, is_seen)) = known
            && (std::mem::replace(is_seen, true) || member != **name)
        {
            return Err(NotOffered::Ambiguous(member.into_owned()));
        }
    }
    Ok(())
}

/// The names of an object's members; nothing if they cannot be read.
pub fn members_of(object: &RawValue) -> Result<Vec<String>, NotOffered> {
    keys_of(object).ok_or(NotOffered::Unreadable)
}

/// The names of an object's members. Values are not read: there may be numbers among them that nothing here can hold.
pub(super) fn keys_of(object: &RawValue) -> Option<Vec<String>> {
    let members: BTreeMap<String, &RawValue> = serde_json::from_str(object.get()).ok()?;
    Some(members.into_keys().collect())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn what_is_looked_at_must_be_there_once() {
        let check = |text: &str| {
            let object = RawValue::from_string(text.to_owned()).unwrap();
            check_unique(&object, ["name", "arguments"])
        };
        for text in [
            "{}",
            r#"{"name":"a","arguments":{"name":1,"Name":2},"_meta":{},"_meta":{}}"#,
        ] {
            assert_eq!(check(text), Ok(()), "{text}");
        }
        for text in [
            r#"{"name":"a","name":"b"}"#,
            r#"{"name":"a","Name":"b"}"#,
            r#"{"name":"a","n\u0061me":"b"}"#,
            r#"{"argumentſ":{}}"#,
        ] {
            assert!(matches!(check(text), Err(NotOffered::Ambiguous(_))), "{text}");
        }
        assert_eq!(check("[]"), Err(NotOffered::Unreadable));
    }
}
