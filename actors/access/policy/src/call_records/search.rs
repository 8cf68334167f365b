//! Finding records in files: from the newest back, a page at a time. Blocks.

use std::fs;
use std::path::PathBuf;

use troupe_protocol::call_record::{
    CallRecord, CallRecordId, CallRecordPage, CallRecordQuery, ended_ms, plain_name,
};

use super::segments::RecordSegment;

/// What one search reads at most; the cursor goes on from there.
const SCANNED_BYTES_MAX: usize = 128 * 1024 * 1024;
/// Every line begins with this and the id.
const BEFORE_ID: usize = r#"{"id":""#.len();
const ID_CHARS: usize = 26;

/// The records of one node that a query is about, from its files, newest first.
pub(super) fn find(
    files: &[(RecordSegment, PathBuf)],
    query: &CallRecordQuery,
    limit: usize,
) -> CallRecordPage {
    let marks = marks(query);
    let cursor = query.cursor.map(|cursor| cursor.to_string());
    let mut page = CallRecordPage::default();
    let mut scanned = 0;
    for (segment, path) in files {
        if query.cursor.is_some_and(|cursor| segment.first >= cursor) {
            continue;
        }
        if query
            .until
            .is_some_and(|until| ended_ms(segment.first) >= until.unix_ms())
        {
            continue;
        }
        // A file that cannot be read is skipped: it may have been removed meanwhile.
        let Ok(bytes) = fs::read(path) else { continue };
        let text = String::from_utf8_lossy(&bytes);
        for line in text.lines().rev() {
            let Some(id) = line.get(BEFORE_ID..BEFORE_ID + ID_CHARS) else {
                continue; // cut off by a power failure
            };
            if cursor.as_deref().is_some_and(|cursor| id >= cursor) {
                continue;
            }
            let last: Option<CallRecordId> = id.parse().ok();
            let is_before = |since| last.is_some_and(|id| ended_ms(id) < since);
            if query.since.is_some_and(|since| is_before(since.unix_ms())) {
                return page;
            }
            if !marks.iter().all(|mark| line.contains(mark.as_str())) {
                continue;
            }
            if page.items.len() >= limit {
                page.next_cursor = page.items.last().map(|record| record.id);
                return page;
            }
            let record: Option<CallRecord> = serde_json::from_str(line).ok();
            page.items.extend(record.filter(|record| query.matches(record)));
        }
        scanned += bytes.len();
        if scanned >= SCANNED_BYTES_MAX {
            page.next_cursor = Some(segment.first);
            return page;
        }
    }
    page
}

/// Texts that every matching line contains, so that most other lines need not be parsed.
fn marks(query: &CallRecordQuery) -> Vec<String> {
    let outcome = query.outcome.map(|outcome| format!("\"outcome\":\"{outcome}\""));
    let caller = query.caller.as_deref().map(plain_name);
    let names = [query.server.as_deref(), caller, query.tool.as_deref()];
    let names = names.into_iter().flatten().flat_map(literals);
    let ids = [
        query.node.map(|id| id.to_string()),
        query.correlation_id.map(|id| id.to_string()),
    ];
    ids.into_iter().flatten().chain(outcome).chain(names).collect()
}

/// The parts of a pattern between `*`, as they appear in JSON. The name of a tool may have its server and `__` before it.
fn literals(pattern: &str) -> impl Iterator<Item = String> {
    let parts = pattern.split('*').flat_map(|part| part.split("__"));
    let parts = parts
        .map(|part| part.trim_matches('_'))
        .filter(|part| !part.is_empty());
    parts.filter_map(|part| {
        let text = serde_json::to_string(part).ok()?;
        Some(text[1..text.len() - 1].to_owned())
    })
}

/// Merges pages from several files or nodes. Records that are older than the end of an incomplete page wait for the next page. A record
/// with two copies appears once.
pub(super) fn merge(pages: Vec<CallRecordPage>, limit: usize) -> CallRecordPage {
    let broken_off = pages.iter().filter_map(|page| page.next_cursor).max();
    let unanswered = pages.iter().flat_map(|page| page.unanswered.clone()).collect();
    let mut items: Vec<CallRecord> = pages.into_iter().flat_map(|page| page.items).collect();
    items.retain(|record| broken_off.is_none_or(|oldest| record.id >= oldest));
    // A copy that release 0.3 stored lacks the decider.
    items.sort_by_key(|record| (std::cmp::Reverse(record.id), record.decided_by.is_none()));
    items.dedup_by_key(|record| record.id);
    let next_cursor = if items.len() > limit {
        items.truncate(limit);
        items.last().map(|record| record.id)
    } else {
        broken_off
    };
    CallRecordPage {
        items,
        next_cursor,
        unanswered,
    }
}
