//! Checking the chain: a walk back from the head along the links.

use std::collections::BTreeMap;

use troupe_protocol::access::{AuditId, AuditVerification};
use troupe_store::StoreError;

use super::chain::AuditChain;
use super::record::{ChainHead, ChainLink};

/// A write during a walk can look like a fault.
const WALKS_MAX: usize = 3;

/// Links to records that the walk has not reached yet, each with the anchor of its chain.
#[derive(Default)]
struct ExpectedLinks(BTreeMap<AuditId, Vec<(String, Option<AuditId>)>>);

impl ExpectedLinks {
    fn add(&mut self, link: Option<ChainLink>, retained_from: Option<AuditId>) {
        if let Some(link) = link.filter(|link| Some(link.id) >= retained_from) {
            self.0
                .entry(link.id)
                .or_default()
                .push((link.digest, retained_from));
        }
    }

    /// The fault, if the walk has passed a record without meeting it.
    fn missing_after(&self, reached: Option<AuditId>) -> Option<String> {
        let id = self.0.keys().next_back().filter(|id| Some(**id) > reached)?;
        Some(format!("the record with entry {id} is missing or cannot be read"))
    }
}

impl AuditChain {
    /// Checks this node's copy, and whether a record has the digest `contains`. Reads from the disk.
    pub(super) fn verify(&self, contains: Option<&str>) -> Result<AuditVerification, StoreError> {
        let mut walks = 1;
        loop {
            let head = self.head()?;
            let mut erased_entries = 0;
            let fault = self.first_fault(&head, contains, &mut erased_entries)?;
            if fault.is_none() || walks >= WALKS_MAX || self.head()? == head {
                return Ok(AuditVerification {
                    entries: head.entries,
                    erased_entries,
                    head: head.last.map(|last| last.digest),
                    fault,
                });
            }
            walks += 1;
        }
    }

    fn first_fault(
        &self,
        head: &ChainHead,
        mut wanted: Option<&str>,
        erased_entries: &mut u64,
    ) -> Result<Option<String>, StoreError> {
        let mut expected = ExpectedLinks::default();
        expected.add(head.last.clone(), head.retained_from);
        for record in self.records.scan_prefix("").rev() {
            let (key, record) = record?;
            let id = key.parse::<AuditId>().ok();
            if id.is_some() && id < head.retained_from {
                break;
            }
            if let Some(fault) = expected.missing_after(id) {
                return Ok(Some(fault));
            }
            let Some(links) = id.and_then(|id| expected.0.remove(&id)) else {
                return Ok(Some(format!(
                    "the record with entry {key} is not linked to the head. If a restore was interrupted, repeat it"
                )));
            };
            let digest = record.digest();
            if record.common.digest.as_ref() != Some(&digest)
                || links.iter().any(|(linked, _)| *linked != digest)
            {
                return Ok(Some(format!("the record with entry {key} was altered")));
            }
            *erased_entries += record.erased_entries();
            wanted = wanted.filter(|wanted| !wanted.eq_ignore_ascii_case(&digest));
            let retained_from = links
                .iter()
                .map(|(_, retained_from)| *retained_from)
                .min()
                .flatten();
            expected.add(record.previous, retained_from);
            if let Some(joined) = record.joined {
                expected.add(joined.last, retained_from.max(joined.retained_from));
            }
        }
        let not_found = wanted.map(|digest| {
            format!("no record has the digest {digest}: the chain was replaced or cut off, or the record is older than audit.age_ms_max")
        });
        Ok(expected.missing_after(None).or(not_found))
    }
}
