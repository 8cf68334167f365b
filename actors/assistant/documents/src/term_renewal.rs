//! The job that gives present terms to all stored documents of a node. It writes many records at once, because every node renews
//! its view of all documents after each write.

use std::sync::Arc;
use std::time::{Duration, Instant};

use troupe_runtime::Context;

use crate::reindexing::renew_terms;
use crate::view::DocumentEntry;
use crate::work::ProcessingDependencies;
use crate::{DocumentsActor, DocumentsMessage, is_here};

/// Documents whose records change in one write.
const RENEWED_AT_ONCE_MAX: usize = 200;
/// How long results are gathered for a write. A new index that no record names is removed after a while.
const WRITE_INTERVAL: Duration = Duration::from_secs(10);

impl DocumentsActor {
    /// Starts the job, unless it runs or has nothing to do.
    pub(crate) fn renew_terms(&mut self, ctx: &Context<Self>) {
        if self.is_renewing_terms {
            return;
        }
        let view = self.shared.view.load_full();
        let entries: Vec<Arc<DocumentEntry>> = view
            .present()
            .filter(|entry| entry.record.has_outdated_terms() && !entry.record.is_outdated())
            .filter(|entry| is_here(&self.shared.cluster, entry.record.id))
            .cloned()
            .collect();
        if entries.is_empty() {
            return;
        }
        self.is_renewing_terms = true;
        let tools = self.shared.tools.clone();
        ctx.spawn_to_self("renew terms", async move {
            DocumentsMessage::RenewalEnded(renew_all(&entries, &tools).await)
        });
    }
}

/// Returns whether a retry is needed.
async fn renew_all(entries: &[Arc<DocumentEntry>], tools: &ProcessingDependencies) -> bool {
    let mut is_retried = false;
    let mut renewed = Vec::new();
    let mut written_at = Instant::now();
    for (number, entry) in entries.iter().enumerate() {
        let record = &entry.record;
        if let Some(derived) = record.derived() {
            match renew_terms(derived, &tools.files).await {
                Ok(derived) => renewed.push((record, derived)),
                Err(error) => {
                    tracing::warn!(document = %record.id, %error, "cannot index a document again; trying again later");
                    is_retried = true;
                }
            }
        }
        let is_due = renewed.len() >= RENEWED_AT_ONCE_MAX || written_at.elapsed() >= WRITE_INTERVAL;
        if !renewed.is_empty() && (is_due || number + 1 == entries.len()) {
            if let Err(error) = tools.trees.replace_derived(&renewed).await {
                tracing::warn!(%error, "cannot store the new indexes of documents; trying again later");
                return true;
            }
            renewed.clear();
            written_at = Instant::now();
        }
    }
    is_retried
}
