//! The servers whose files a backup lacks. Their records decide, so that backups of all releases are judged alike.

use serde::Deserialize;
use troupe_protocol::server::Operation;
use troupe_store::replicated::RecordChange;

const SERVER_PREFIX: &str = "server/";

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum StoredServer {
    Server { operation: Box<Operation> },
}

/// Where a server can keep files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FilePlaces {
    /// Nowhere, or in a private home folder that a backup has or calls incomplete.
    Known,
    /// In a private home folder from before format 4, of which the cluster may have no record.
    UnrecordedHome,
    /// Outside a private home folder. Troupe does not see every write, so only `stateless` shows that there are none.
    Outside,
}

impl FilePlaces {
    /// The name of a server and the places of its files, if this is the record of a server.
    pub(super) fn of_record(change: &RecordChange) -> Option<(String, Self)> {
        if !troupe_registry::TREES.contains(&change.tree.as_str()) {
            return None;
        }
        let name = change.key.strip_prefix(SERVER_PREFIX)?;
        let places = match change.value() {
            Ok(stored) => stored.map(|StoredServer::Server { operation }| Self::of(&operation))?,
            Err(_) => Self::Outside,
        };
        Some((name.to_owned(), places))
    }

    fn of(operation: &Operation) -> Self {
        if !operation.is_process() || operation.stateless {
            return Self::Known;
        }
        let path = operation.data_path.as_ref();
        let names_path = path.is_some_and(|path| path.named_by.is_some() && path.binds_in_sandbox);
        let sandbox = operation.sandbox.as_ref();
        if names_path || sandbox.is_none_or(|sandbox| !sandbox.allow_write.is_empty()) {
            Self::Outside
        } else if operation.stays_with_files {
            Self::Known
        } else {
            Self::UnrecordedHome
        }
    }
}
