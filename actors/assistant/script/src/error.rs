//! The limits of a script, and why a script fails.

use troupe_outbound::SCRIPT_RESULTS_BYTES_MAX;

/// Processor time of the script itself. Waiting for calls takes none.
pub const WORK_SECONDS_MAX: u64 = 5;
pub const MEMORY_BYTES_MAX: usize = 256 << 20;
/// One line from the process: a batch of calls, a file or a text.
pub const MESSAGE_BYTES_MAX: u64 = 16 << 20;
/// Calls, and reads of earlier results.
pub(crate) const CALLS_MAX: usize = 1_000;
pub(crate) const RETURNED_BYTES_MAX: usize = 1 << 20;
pub(crate) const FILES_MAX: usize = 20;
/// Of all files together.
pub(crate) const FILES_BYTES_MAX: usize = 8 << 20;

/// Why a script did not reach its end.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ScriptError {
    #[error("{0}")]
    Thrown(String),
    #[error("it exceeded the limit of {WORK_SECONDS_MAX} s of processor time")]
    OutOfTime,
    #[error("it exceeded the limit of {} MiB of memory", MEMORY_BYTES_MAX >> 20)]
    OutOfMemory,
    #[error(
        "its process ended, probably at the limit of {WORK_SECONDS_MAX} s of processor time or {} MiB of memory",
        MEMORY_BYTES_MAX >> 20
    )]
    Died,
    #[error("it reached the time limit of the call; divide the work among several scripts")]
    Deadline,
    #[error("it asked for more than {CALLS_MAX} calls; divide the work among several scripts")]
    TooManyCalls,
    #[error("the results of its calls exceed {} MiB; request less data", SCRIPT_RESULTS_BYTES_MAX >> 20)]
    ResultsTooLarge,
    #[error("it passed on more than {} MiB at once; use smaller parts", MESSAGE_BYTES_MAX >> 20)]
    MessageTooLarge,
    #[error("it returned {0} bytes, and the limit is {RETURNED_BYTES_MAX}; return less, or use file()")]
    ReturnedTooMuch(usize),
    #[error("the file {0:?} exceeds the limit of {FILES_MAX} files with {mib} MiB in total", mib = FILES_BYTES_MAX >> 20)]
    FilesTooLarge(String),
    #[error("the content of the file {0:?} is not valid Base64")]
    NotBase64(String),
    #[error("it passed on a value that Troupe cannot read: {0}")]
    Unreadable(String),
    /// The host runs the script again later, and discards this result.
    #[error("it waits for calls that have not been made yet")]
    Suspended,
}
