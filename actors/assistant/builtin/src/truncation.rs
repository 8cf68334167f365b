//! Results that a built-in tool has cut without being asked to. Scripts and references refuse them.

use serde_json::Value;

/// The member of `_meta` that says how to get the rest.
const TRUNCATED: &str = "troupe/truncated";

pub(super) fn mark(result: &mut Value, remedy: &str) {
    result["_meta"][TRUNCATED] = remedy.into();
}

pub(super) fn require_whole(result: Value) -> Result<Value, String> {
    match result["_meta"][TRUNCATED].as_str() {
        Some(remedy) => Err(format!("the result is incomplete; {remedy}")),
        None => Ok(result),
    }
}
