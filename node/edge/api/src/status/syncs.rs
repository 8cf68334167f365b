//! Collections whose last sync has failed. The warnings name no file, and only collections that the reader knows.

use troupe_documents::FailedSync;
use troupe_protocol::access::Principal;
use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};
use troupe_protocol::console::Attention;
use troupe_protocol::text::counted;

use crate::state::ApiState;

const SHOWN_MAX: usize = 10;

pub(crate) fn warnings(state: &ApiState, principal: &Principal) -> Vec<Attention> {
    let failures = state.documents.syncs().failures(principal);
    failures.into_iter().take(SHOWN_MAX).map(warning).collect()
}

fn warning(failure: FailedSync) -> Attention {
    let sync = &failure.state;
    let stuck_files = sync.report.stuck_files();
    let cause = if sync.is_silent {
        format!("its sync has not reported since {}", sync.reported_at)
    } else if sync.report.error.is_some() {
        "its sync fails".to_owned()
    } else if stuck_files > 0 {
        format!("its sync cannot mirror {}", counted(stuck_files, "file"))
    } else {
        "its sync has not finished".to_owned()
    };
    let advice = match &failure.collection {
        None => "its owner sees the cause under Documents".to_owned(),
        Some(_) if sync.is_silent => {
            "start `troupe document sync --watch` again, or sync once without --watch to end this warning"
                .to_owned()
        }
        Some(name) => format!("see `troupe document collection {name}`"),
    };
    let collection = match &failure.collection {
        Some(name) => format!("collection {name}"),
        None => "a collection of another user".to_owned(),
    };
    let title = if sync.report.is_watching {
        "A watched folder is stuck"
    } else {
        "The sync of a folder has failed"
    };
    let reason = format!("{collection} no longer follows its folder: {cause}");
    let warning = Warning::new(WarningCode::SyncStuck, WarningScope::Setup, title, reason)
        .with_remedy(Remedy::manual("Check the sync", advice));
    Attention {
        id: Some(failure.id),
        ..warning.into()
    }
}
