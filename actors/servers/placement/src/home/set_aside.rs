//! The warning about files that a server had on this node, and that nothing went on from.

use std::path::PathBuf;

use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};

use super::folders::{SET_ASIDE, entries};
use crate::context::PlacementContext;

/// The ending of a folder that an administrator's revert or restore has set aside, which is no news.
pub(super) const REQUESTED_ENDING: &str = ".requested";
const FOLDERS_NAMED_MAX: usize = 3;

pub(crate) fn warning(context: &PlacementContext) -> Option<Warning> {
    let root = context.upstreams.local_servers().folder_named(SET_ASIDE)?;
    let mut folders: Vec<PathBuf> = entries(&root).ok()?;
    folders.sort();
    let mut names = Vec::new();
    for name in folders.iter().filter_map(|folder| folder.file_name()?.to_str()) {
        if !name.ends_with(REQUESTED_ENDING) {
            names.push(format!("servers/{SET_ASIDE}/{name}"));
        }
    }
    let more = match names.len().checked_sub(FOLDERS_NAMED_MAX) {
        None | Some(0) => String::new(),
        Some(more) => format!(" and {more} more"),
    };
    if names.is_empty() {
        return None;
    }
    names.truncate(FOLDERS_NAMED_MAX);
    let reason = format!(
        "servers have continued without changes that they had made on node {}. Its data folder has these files in {}{more}",
        context.cluster.name_of(context.own),
        names.join(", ")
    );
    let remedy = Remedy::manual(
        "Review the files",
        "take what you still need, and then delete these folders",
    );
    Some(
        Warning::new(
            WarningCode::FilesSetAside,
            WarningScope::Setup,
            "Files were set aside",
            reason,
        )
        .with_remedy(remedy),
    )
}
