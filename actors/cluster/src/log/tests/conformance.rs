//! openraft's own tests of the storage.

use openraft::storage::{RaftSnapshotBuilder, RaftStateMachine};
use openraft::testing::{StoreBuilder, Suite};
use tempfile::TempDir;
use troupe_store::Store;

use super::super::entries::LogEntries;
use super::super::machine::StateMachine;
use super::super::raft::{StorageError, Types};

struct InNewFolder;

impl StoreBuilder<Types, LogEntries, StateMachine, TempDir> for InNewFolder {
    async fn build(&self) -> Result<(TempDir, LogEntries, StateMachine), StorageError> {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let entries = LogEntries::open(&store).unwrap();
        let (machine, _views) = StateMachine::open(&store).unwrap();
        Ok((folder, entries, machine))
    }
}

#[test]
fn the_storage_passes_the_tests_of_openraft() {
    Suite::test_all(InNewFolder).unwrap();
}

#[tokio::test]
async fn an_installed_snapshot_that_could_not_be_kept_is_created_again() {
    let (_folder, _entries, mut leader) = InNewFolder.build().await.unwrap();
    let (folder, _entries, mut follower) = InNewFolder.build().await.unwrap();
    let entry = openraft::Entry {
        log_id: openraft::testing::log_id(1, 1.into(), 0),
        payload: openraft::EntryPayload::Blank,
    };
    leader.apply([entry]).await.unwrap();
    let sent = leader
        .get_snapshot_builder()
        .await
        .build_snapshot()
        .await
        .unwrap();
    let in_the_way = folder.path().join("cluster/log/snapshot");
    std::fs::create_dir(&in_the_way).unwrap();
    follower
        .install_snapshot(&sent.meta, sent.snapshot)
        .await
        .unwrap();
    std::fs::remove_dir(&in_the_way).unwrap();
    let current = follower.get_current_snapshot().await.unwrap().unwrap();
    assert_eq!(current.meta.last_log_id, sent.meta.last_log_id);
}
