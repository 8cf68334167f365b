//! Copies the call records of a leaving node, so that each is on two nodes that stay.
//!
//! The copies get files of their own under a new node ID, because search expects each node's files in the order of time. The
//! records in them name the node through which the calls went.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use futures::future::join_all;
use troupe_protocol::call_record::{CallRecord, CallRecordId, CallRecordPage, CallRecordQuery};
use troupe_protocol::id::NodeId;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use ulid::Ulid;

use super::context::RecordsContext;
use super::{CallRecordError, LIMIT_MAX};

/// Records that are written into one file.
const FILE_RECORDS: usize = 2_000;
/// Nodes that have each record.
const COPIES: usize = 2;

impl RecordsContext {
    /// Copies the records of `leaving` that fewer than two of the `staying` nodes have, and returns their number. Further calls with
    /// the same nodes look only at new records.
    pub async fn copy_history_of(
        self: &Arc<Self>,
        leaving: NodeId,
        staying: &BTreeSet<NodeId>,
    ) -> Result<u64, CallRecordError> {
        // The leaving node may have the only notes of a failed one.
        self.gather(&mut Vec::new()).await?;
        let own = self.cluster.node_id();
        let others: Vec<NodeId> = staying.iter().copied().filter(|node| *node != own).collect();
        let copied_before = self.copied_histories.lock().get(&leaving).cloned();
        let copied_before = copied_before.and_then(|(nodes, newest)| (nodes == *staying).then_some(newest));
        let folder = NodeId::from_ulid(Ulid::generate());
        let mut query = CallRecordQuery {
            limit: Some(LIMIT_MAX),
            ..CallRecordQuery::default()
        };
        let mut newest = None;
        let mut copied = 0;
        let mut gathered = Vec::new();
        loop {
            let of_others = join_all(others.iter().map(|node| self.page_of(*node, &query)));
            let (theirs, here, of_others) =
                tokio::join!(self.page_of(leaving, &query), self.find_here(&query), of_others);
            let unanswered = || CallRecordError::Unanswered {
                node: self.cluster.name_of(leaving),
            };
            let theirs = theirs.ok_or_else(unanswered)?;
            newest = newest.or_else(|| theirs.items.first().map(|record| record.id));
            // The copies of a node that does not respond do not count.
            let of_others: Vec<CallRecordPage> = of_others.into_iter().flatten().collect();
            let (missing, next) = missing(theirs, &here?, &of_others);
            copied += missing.len() as u64;
            gathered.extend(missing);
            let next = next.filter(|next| copied_before.is_none_or(|before| *next > before));
            if gathered.len() >= FILE_RECORDS || next.is_none() {
                self.write_history(folder, std::mem::take(&mut gathered)).await?;
            }
            match next {
                Some(next) => query.cursor = Some(next),
                None => break,
            }
        }
        if let Some(newest) = newest {
            self.copied_histories
                .lock()
                .insert(leaving, (staying.clone(), newest));
        }
        Ok(copied)
    }

    /// Writes records, newest first, into a file of their own.
    async fn write_history(&self, folder: NodeId, records: Vec<CallRecord>) -> Result<(), CallRecordError> {
        let segments = Arc::clone(&self.segments);
        let written = blocking(move || -> io::Result<()> {
            let Some(newest) = records.first() else {
                return Ok(());
            };
            let Some(oldest) = records.last() else {
                return Ok(());
            };
            let mut lines = Vec::new();
            for record in records.iter().rev() {
                serde_json::to_writer(&mut lines, record).map_err(io::Error::other)?;
                lines.push(b'\n');
            }
            let mut segments = segments.lock();
            segments.add_file(folder, oldest.id, newest.id, &lines)?;
            segments.prune(clock::unix_ms())
        });
        let written = written.await.map_err(|_| CallRecordError::Files {
            reason: "the node is stopping".to_owned(),
        })?;
        Ok(written?)
    }
}

/// The records in the page of the leaving node that this node has to copy, and the cursor for the next pages. All pages answer the
/// same query, and can be compared down to where the first of them ends.
fn missing(
    leaving: CallRecordPage,
    here: &CallRecordPage,
    others: &[CallRecordPage],
) -> (Vec<CallRecord>, Option<CallRecordId>) {
    let pages = [&leaving, here].into_iter().chain(others);
    let oldest = pages.filter_map(|page| page.next_cursor).max();
    let is_compared = |record: &CallRecord| oldest.is_none_or(|oldest| record.id >= oldest);
    let has_more = leaving.next_cursor.is_some() || !leaving.items.iter().all(is_compared);
    let mut copies: BTreeMap<CallRecordId, usize> = BTreeMap::new();
    for record in others.iter().flat_map(|page| &page.items) {
        *copies.entry(record.id).or_default() += 1;
    }
    // This node cannot add another copy of what it has.
    copies.extend(here.items.iter().map(|record| (record.id, COPIES)));
    let mut missing = leaving.items;
    missing
        .retain(|record| is_compared(record) && copies.get(&record.id).is_none_or(|count| *count < COPIES));
    (missing, if has_more { oldest } else { None })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn page(ids: &[u128], next: Option<u128>) -> CallRecordPage {
        let id = |number: u128| CallRecordId::from_ulid(Ulid(number));
        let record = |number: &u128| {
            let record = json!({
                "id": id(*number), "at": "2026-01-01T00:00:00Z", "duration_us": 1, "node": NodeId::from_ulid(Ulid(1)),
                "principal": "ana", "server": "shop", "method": "tools/call", "outcome": "answered",
            });
            serde_json::from_value(record).unwrap()
        };
        CallRecordPage {
            items: ids.iter().map(record).collect(),
            next_cursor: next.map(id),
            ..CallRecordPage::default()
        }
    }

    fn missing_ids(leaving: CallRecordPage, here: &CallRecordPage) -> (Vec<u128>, Option<u128>) {
        let (records, next) = missing(leaving, here, &[]);
        let number = |id: CallRecordId| id.as_ulid().0;
        (
            records.iter().map(|record| number(record.id)).collect(),
            next.map(number),
        )
    }

    #[test]
    fn records_with_fewer_than_two_copies_are_copied_unless_they_are_here() {
        let others = [page(&[9, 8], None), page(&[9, 3], None)];
        let (records, next) = missing(page(&[9, 8, 7, 6], None), &page(&[7], None), &others);
        assert_eq!((records, next), (page(&[8, 6], None).items, None));
    }

    #[test]
    fn pages_are_compared_down_to_where_the_first_ends() {
        let found = missing_ids(page(&[9, 8, 4, 2], None), &page(&[9, 6, 5], Some(5)));
        assert_eq!(found, (vec![8], Some(5)), "4 and 2 may be on the next page");
        let found = missing_ids(page(&[9, 8], Some(8)), &page(&[9, 6, 5], Some(5)));
        assert_eq!(found, (vec![8], Some(8)));
        let found = missing_ids(page(&[9], None), &page(&[9, 6, 5], Some(5)));
        assert_eq!(found, (vec![], None), "the leaving node has no more");
    }
}
