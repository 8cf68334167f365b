//! What the process and the node send each other, each as one line of JSON.
//!
//! The node sends a [`StartMessage`], and then one list of [`HostResponse`]s for each [`ScriptMessage::Wants`].

use serde::{Deserialize, Serialize};
use serde_json::Value;
use troupe_outbound::{ScriptCall, ScriptStart};

#[derive(Debug, Serialize, Deserialize)]
pub struct StartMessage {
    /// The body of an async function.
    pub code: String,
    pub start: ScriptStart,
}

/// The value for which a script waits, or the message of the error that it gets instead.
pub type HostResponse = Result<Value, String>;

/// From the process. The first of `Returned`, `Failed`, `OutOfTime` and `OutOfMemory` ends the script.
#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ScriptMessage {
    Print(String),
    File(ScriptFile),
    Wants(Vec<HostRequest>),
    /// `None` for `undefined`.
    Returned(Option<String>),
    Failed(String),
    OutOfTime,
    OutOfMemory,
}

#[derive(Debug, PartialEq, Deserialize)]
pub struct ScriptFile {
    pub name: String,
    pub content: String,
    pub is_base64: bool,
}

/// Something for which a script waits.
#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HostRequest {
    Call(ScriptCall),
    /// The name of an earlier result.
    Result(String),
}
