//! What all parts share that reach a server, or that answer in place of one.
//!
//! # Layout
//! - [`http_client`]: HTTP clients; [`trust`]: certificates of single servers; [`caller_name`]: the caller's name in headers
//! - [`keep_alive`]: how long connections are reused; [`content_coding`]: compressed responses; [`token_response`]: OAuth tokens
//! - `error`: why a request got no reply; [`programs`]: programs that start servers, and how to install them
//! - `options`: the settings of a connection beside its transport; [`runner`]: the command lines of `npx` and `uvx`
//! - `personal_process`: how a further person's process differs from the administrator's
//! - [`sources`]: where settings and secrets come from; [`inline_secrets`]: secrets in URLs and command lines
//! - `builtin`: servers for which the node itself answers; `local_call`: one call of such a server; `script_host`: the calls of a script

mod builtin;
pub mod caller_name;
pub mod content_coding;
mod error;
pub mod http_client;
pub mod http_error;
pub mod inline_secrets;
pub mod keep_alive;
mod local_call;
mod options;
mod personal_process;
pub mod programs;
pub mod runner;
mod script_host;
pub mod sources;
pub mod token_response;
pub mod trust;

pub use builtin::{BuiltinError, BuiltinServer};
pub use error::{EarlierCall, StillRunning, StructuredError, UpstreamError, command_not_found, retry_in};
pub use local_call::{LocalCall, ProgressReceiver, ResultUse};
pub use options::{ConnectOptions, EraPolicy, FilePersistence, TestFiles};
pub use personal_process::PersonalProcess;
pub use script_host::{
    SCRIPT_RESULTS_BYTES_MAX, ScriptCall, ScriptHost, ScriptOutcome, ScriptStart, SuspendedProcess,
};
