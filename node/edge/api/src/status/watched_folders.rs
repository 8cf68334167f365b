//! Collections that no longer follow their watched folders. The warnings name no file, and only collections that the reader knows.

use crate::state::ApiState;
use troupe_protocol::access::Principal;
use troupe_protocol::api::Remedy;
use troupe_protocol::api::WarningScope;
use troupe_protocol::api::{Warning, WarningCode};
use troupe_protocol::text::counted;

const SHOWN_MAX: usize = 10;

pub(crate) fn warnings(state: &ApiState, principal: &Principal) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for (name, sync) in state.documents.syncs().watched_folders(principal) {
        // A file that cannot be read, such as one with a password, holds nothing up.
        let stuck_files = sync.report.failed.saturating_sub(sync.report.unreadable);
        let cause = if sync.is_silent {
            format!("its sync has not reported since {}", sync.reported_at)
        } else if sync.report.error.is_some() {
            "its sync fails".to_owned()
        } else if stuck_files > 0 {
            format!("its sync cannot mirror {}", counted(stuck_files, "file"))
        } else {
            continue;
        };
        let advice = match &name {
            None => "its owner sees the cause under Documents".to_owned(),
            Some(_) if sync.is_silent => {
                "start `troupe document sync --watch` again, or sync once without --watch to end this warning"
                    .to_owned()
            }
            Some(name) => format!("see `troupe document collection {name}`"),
        };
        let collection = name.map_or_else(
            || "a collection of another user".to_owned(),
            |name| format!("collection {name}"),
        );
        let reason = format!("{collection} no longer follows its folder: {cause}");
        warnings.push(
            Warning::new(
                WarningCode::SyncStuck,
                WarningScope::Setup,
                "A watched folder is stuck",
                reason,
            )
            .with_remedy(Remedy::manual("Check the sync", advice)),
        );
    }
    warnings.dedup();
    warnings.truncate(SHOWN_MAX);
    warnings
}
