//! The end of the process.
//!
//! A normal exit runs the static destructors of ONNX Runtime, which crash any thread that still loads, runs or
//! frees a model. Such a thread cannot be interrupted, so a process with that library ends without them.

use std::io::Write;
use std::process::ExitCode;

use troupe_multimodal::onnx;

/// Ends the process with this code, whatever its other threads are doing.
pub fn end_process(code: ExitCode) -> ! {
    // `ExitCode` has no method that returns its number.
    let number = (0..=u8::MAX).find(|number| ExitCode::from(*number) == code);
    let status = number.map_or(1, i32::from);
    let is_library_loaded = onnx::close();
    if is_library_loaded {
        let _ = std::io::stdout().flush(); // fails if the reader is gone
        signal_hook::low_level::exit(status);
    }
    // Profilers write their results in exit handlers.
    std::process::exit(status)
}
