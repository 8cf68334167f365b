//! The records: for each tool and node what that node has counted.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, ReplicatedTree, Store, TreeFeed, WriteError};

use super::OutcomesView;
use super::state::ToolName;
use super::tally::DecayedCounts;
use troupe_tools::document::ContentHash;

const TREE: &str = "router_outcomes";
const SCHEMA_VERSION: u16 = 1;
/// Records that are written or removed together.
const TOGETHER_MAX: usize = 256;
/// A record that counts for less than this is as good as none.
const WEIGHT_MIN: f64 = 0.02;

const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct OutcomeRecord {
    server: String,
    tool: String,
    #[serde(flatten)]
    tally: DecayedCounts,
}

/// The records, and which of them are this node's to write. Cheap to clone.
#[derive(Clone)]
pub(super) struct OutcomeStore {
    store: Store,
    tree: ReplicatedTree<OutcomeRecord>,
    node: NodeId,
}

pub(super) fn open_tree(store: &Store) -> ReplicatedTree<OutcomeRecord> {
    store.replicated(TREE, SCHEMA_VERSION, LIFE_CYCLE)
}

impl OutcomeStore {
    pub fn new(store: &Store, node: NodeId) -> Self {
        Self {
            store: store.clone(),
            tree: open_tree(store),
            node,
        }
    }

    pub fn follow(&self) -> TreeFeed {
        self.store.follow(&[TREE])
    }

    /// All outcomes, those of all nodes together. Reads the disk; what cannot be read is left out.
    pub fn read(&self) -> OutcomesView {
        let mut view = OutcomesView::new();
        for (_, record) in self.tree.scan_prefix("").filter_map(Result::ok) {
            let tools = view.entry(record.server.into()).or_default();
            let tally: &mut DecayedCounts = tools.entry(Arc::from(record.tool)).or_default();
            tally.add(record.tally);
        }
        view
    }

    /// Adds to what this node has counted, and forgets what counts for nothing any more. Leaves in `outcomes` what is not
    /// added, so that nothing is counted twice.
    pub async fn add(
        &self,
        outcomes: &mut HashMap<ToolName, DecayedCounts>,
        now: Timestamp,
    ) -> Result<(), WriteError> {
        while !outcomes.is_empty() {
            let together: Vec<ToolName> = outcomes.keys().take(TOGETHER_MAX).cloned().collect();
            let mut batch = RecordBatch::default();
            for tool in &together {
                let Some(tally) = outcomes.get(tool) else { continue };
                let key = self.key(tool);
                if !self.tree.is_writable(&key)? {
                    continue;
                }
                let mut record = self.tree.get(&key)?.unwrap_or_else(|| OutcomeRecord {
                    server: tool.server.clone(),
                    tool: tool.tool.clone(),
                    tally: DecayedCounts::default(),
                });
                record.tally.add(*tally);
                self.tree.put_into(&mut batch, &key, &record)?;
            }
            let written = self.write(batch).await;
            // What may be there is not added again: better a call too few than many too often.
            if matches!(written, Ok(()) | Err(WriteError::OutcomeUnknown)) {
                outcomes.retain(|tool, _| !together.contains(tool));
            }
            written?;
        }
        let is_past = |record: &OutcomeRecord| record.tally.decayed(now).weight() < WEIGHT_MIN;
        self.remove_where(is_past).await.map(|_| ())
    }

    /// Removes the records of a tool, of a server, or all; answers of how many tools.
    pub async fn remove(&self, server: Option<&str>, tool: Option<&str>) -> Result<usize, WriteError> {
        let is_meant = |record: &OutcomeRecord| {
            server.is_none_or(|server| record.server == server) && tool.is_none_or(|tool| record.tool == tool)
        };
        self.remove_where(is_meant).await
    }

    async fn remove_where(&self, is_meant: impl Fn(&OutcomeRecord) -> bool) -> Result<usize, WriteError> {
        let mut tools = BTreeSet::new();
        let mut keys = Vec::new();
        for record in self.tree.scan_prefix("") {
            let (key, record) = record?;
            if is_meant(&record) {
                keys.push(key);
                tools.insert((record.server, record.tool));
            }
        }
        for together in keys.chunks(TOGETHER_MAX) {
            let mut batch = RecordBatch::default();
            together
                .iter()
                .for_each(|key| self.tree.remove_into(&mut batch, key));
            self.write(batch).await?;
        }
        Ok(tools.len())
    }

    async fn write(&self, batch: RecordBatch) -> Result<(), WriteError> {
        let deadline = Deadline::within(WRITE_TIMEOUT);
        self.store.write_records(batch, deadline).await
    }

    /// Names of tools may be long, and have any characters.
    fn key(&self, ToolName { server, tool }: &ToolName) -> String {
        let hash = hex::encode(&ContentHash::of(tool).0[..8]);
        format!("{server}/{hash}/{}", self.node)
    }
}
