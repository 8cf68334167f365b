//! The roots that a sandboxed server learns. Below `/tmp`, it could create a root in its own temporary folder. The files that it
//! saves there would be lost.

use std::path::PathBuf;
use std::sync::Arc;

use serde_json::Value;
use troupe_sandbox::Refusals;
use url::Url;

use crate::upstream::in_flight::questions::AnswerTo;

/// Maximum number of roots in an answer that are examined.
const ROOTS_MAX: usize = 64;

/// Sends the answer to `roots/list` once the sandbox refuses writes to the roots that it does not allow.
pub(in crate::upstream) fn refusing_writes(refusals: Arc<Refusals>, answer_to: AnswerTo) -> AnswerTo {
    Box::new(move |line| {
        if let Err(error) = refusals.set_projects(folders_in(&line)) {
            tracing::warn!(%error, "cannot keep a client's root out of a sandbox's temporary folder");
        }
        answer_to(line);
    })
}

fn folders_in(response: &str) -> Vec<PathBuf> {
    let response: Value = serde_json::from_str(response).unwrap_or_default();
    let roots = response["result"]["roots"].as_array().into_iter().flatten();
    let folder_of = |root: &Value| Url::parse(root["uri"].as_str()?).ok()?.to_file_path().ok();
    roots.take(ROOTS_MAX).filter_map(folder_of).collect()
}
