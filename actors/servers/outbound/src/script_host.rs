//! How a script calls tools. The way in on which the script arrived makes its calls, so that they are the caller's own.

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Limit on the results that one script reads. A host makes no further call once it holds more.
pub const SCRIPT_RESULTS_BYTES_MAX: usize = 32 << 20;

/// A call that a script has asked for.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ScriptCall {
    /// The name under which the caller knows the tool.
    pub name: String,
    pub arguments: Map<String, Value>,
}

/// What came of a call of a script.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ScriptOutcome {
    /// The `CallToolResult`, or why there is none.
    pub result: Result<Value, String>,
    /// Whether the call may have changed something, even without a result.
    pub may_have_changed: bool,
}

/// With the same start and the same outcomes, a script makes the same calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScriptStart {
    /// For `Math.random`.
    pub seed: u32,
    /// For `Date`. The clock of a script stands still.
    pub unix_ms: i64,
}

/// Makes the calls of one script.
pub trait ScriptHost: Send + Sync + 'static {
    fn start(&self) -> ScriptStart;

    /// Makes the calls for which the script waits, and returns their outcomes in the same order. Calls that may change something
    /// run in that order. `None` suspends the script: the host continues it later, or runs it again from its beginning.
    fn call(&self, calls: Vec<ScriptCall>) -> BoxFuture<'_, Option<Vec<ScriptOutcome>>>;

    /// The script reads a stored result, which is no call.
    fn note_stored_result(&self) {}

    /// Offers the process of a suspended script. It ends when it is dropped.
    fn keep_process(&self, _process: SuspendedProcess) {}

    /// The process that continues instead of a new one. It asks again for the calls at which it was suspended.
    fn take_process(&self) -> Option<SuspendedProcess> {
        None
    }
}

impl std::fmt::Debug for dyn ScriptHost {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ScriptHost")
    }
}

/// The process of a script, which only the tool that runs scripts can use.
pub type SuspendedProcess = Box<dyn std::any::Any + Send + Sync>;
