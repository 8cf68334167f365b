//! Erasing a person's call records: they stay as counts, under the pseudonym and without contents. Blocks.

use std::io;
use std::path::Path;
use std::time::Duration;

use parking_lot::Mutex;
use troupe_protocol::call_record::CallRecord;
use troupe_protocol::mcp::method;

use super::segments::{RecordSegments, Retention};
use crate::erasure::Erasure;

/// The line without the person, if that differs. A damaged line with the name becomes empty.
pub(super) fn erased_line(line: &str, erasure: &Erasure) -> Option<String> {
    let is_mentioned = |name: &str| serde_json::to_string(name).is_ok_and(|name| line.contains(&name));
    if !erasure.names.iter().any(|held| is_mentioned(&held.name)) {
        return None;
    }
    let Ok(mut record) = serde_json::from_str::<CallRecord>(line) else {
        return Some(String::new());
    };
    let at = record.at;
    let is_theirs = |name: Option<&str>| name.is_some_and(|name| erasure.had_name(name, at));
    let has_called = is_theirs(record.user.as_deref());
    let has_approved = is_theirs(record.approved_by.as_deref());
    if has_called {
        record.principal = erasure.pseudonym();
        record.user = Some(erasure.pseudonym());
        record.arguments = None;
        record.arguments_hash = None;
        record.error = None;
        record.decided_by = None;
        if record.method == method::RESOURCES_READ {
            record.name = None;
        }
    }
    if has_approved {
        record.approved_by = Some(erasure.pseudonym());
    }
    (has_called || has_approved).then(|| serde_json::to_string(&record).unwrap_or_default())
}

/// The same for several lines.
pub(super) fn erased_lines(lines: &[u8], erasure: &Erasure) -> Option<Vec<u8>> {
    let mut erased = Vec::with_capacity(lines.len());
    let mut is_changed = false;
    for line in String::from_utf8_lossy(lines).lines() {
        let replaced = erased_line(line, erasure);
        is_changed |= replaced.is_some();
        erased.extend_from_slice(replaced.as_deref().unwrap_or(line).as_bytes());
        erased.push(b'\n');
    }
    is_changed.then_some(erased)
}

/// Locks for one file at a time, so that new records are written meanwhile.
pub(super) fn erase_files(segments: &Mutex<RecordSegments>, erasure: &Erasure) -> io::Result<()> {
    let files = segments.lock().begin_erasure(erasure);
    for segment in files {
        segments
            .lock()
            .rewrite(segment, |lines| erased_lines(lines, erasure))?;
    }
    Ok(())
}

/// For a node that no longer records calls. `data` is its data folder.
///
/// # Errors
/// When the disk fails.
pub fn erase_former_records(data: &Path, erasure: &Erasure) -> io::Result<()> {
    let retention = Retention {
        bytes_max: u64::MAX,
        age_max: Duration::MAX,
    };
    erase_files(&Mutex::new(RecordSegments::open(data, retention)?), erasure)
}
