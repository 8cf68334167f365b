//! The vote of a node without a cluster, which is durable before other nodes learn of it.

use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use troupe_store::files;

use super::state::Formation;
use crate::identity::{IdentityError, NewNode};

/// In the data folder.
const FILE: &str = "cluster/vote.json";

/// `cluster/vote.json`
#[derive(Debug, Serialize, Deserialize)]
struct StoredVote {
    vote: Option<NewNode>,
}

/// The state of the formation and the file with its vote.
pub(super) struct FormationBallot {
    file: PathBuf,
    formation: Mutex<Formation>,
}

impl FormationBallot {
    /// Continues with the vote in the data folder.
    pub(super) fn open(data: &Path, own: NewNode, initial_nodes: usize) -> Result<Self, IdentityError> {
        let file = data.join(FILE);
        let damaged = |error: serde_json::Error| IdentityError::Damaged {
            file: file.clone(),
            reason: error.to_string(),
        };
        let stored = files::read_private(&file)?;
        let stored = stored.map(|text| serde_json::from_str::<StoredVote>(&text));
        let vote = stored
            .transpose()
            .map_err(damaged)?
            .and_then(|stored| stored.vote);
        Ok(Self {
            formation: Mutex::new(Formation::new(own, initial_nodes, vote)),
            file,
        })
    }

    /// Changes the state. A changed vote is on disk before this returns; after an error, nothing has changed.
    pub(super) fn decide<T>(&self, decide: impl FnOnce(&mut Formation) -> T) -> Result<T, IdentityError> {
        let mut formation = self.formation.lock();
        let mut next = formation.clone();
        let decided = decide(&mut next);
        if next.vote() != formation.vote() {
            let stored = StoredVote {
                vote: next.vote().cloned(),
            };
            let text = serde_json::to_vec(&stored).map_err(|error| IdentityError::Damaged {
                file: self.file.clone(),
                reason: error.to_string(),
            })?;
            files::write_private(&self.file, &text)?;
        }
        *formation = next;
        Ok(decided)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::id::NodeId;
    use ulid::Ulid;

    use super::*;

    #[test]
    fn a_vote_survives_a_restart() {
        let data = tempfile::tempdir().unwrap();
        files::create_private_folder(&data.path().join("cluster")).unwrap();
        let node = |name: &str, id| NewNode {
            name: name.parse().unwrap(),
            node: NodeId::from_ulid(Ulid(id)),
        };
        let alpha = node("alpha", 1);
        let beta = node("beta", 2);
        let ballot = FormationBallot::open(data.path(), beta.clone(), 3).unwrap();
        ballot
            .decide(|formation| formation.vote_requested(&alpha))
            .unwrap();
        let again = FormationBallot::open(data.path(), beta, 3).unwrap();
        assert_eq!(
            again.decide(|formation| formation.vote().cloned()).unwrap(),
            Some(alpha)
        );
    }

    #[test]
    fn the_file_keeps_its_format() {
        troupe_store::pinned::assert_json::<StoredVote>("data/cluster/vote.json");
    }
}
