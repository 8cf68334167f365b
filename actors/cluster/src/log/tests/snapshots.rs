//! The file of a snapshot.

use std::io::Read;

use flate2::read::GzDecoder;
use troupe_store::life_cycle::LifeCycle;
use troupe_store::replicated::LogIndex;
use troupe_store::{RecordBatch, Store};

use super::super::image::ImageReader;
use super::super::raft::SnapshotMeta;
use super::super::snapshot::Snapshots;

#[test]
fn a_snapshot_is_compressed_and_a_plain_one_is_read_too() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    let tree = store.replicated::<String>("notes", 1, LifeCycle::TEST);
    let state = store.replicated_state();
    let mut batch = RecordBatch::default();
    for number in 0..100 {
        let note = format!("note {number}, ").repeat(50);
        tree.put_into(&mut batch, &number.to_string(), &note).unwrap();
    }
    state.apply(b"1", vec![(LogIndex(1), batch)]).unwrap();
    let records = state.snapshot().unwrap().next_chunk().unwrap().unwrap();

    let path = folder.path().join("cluster/log/snapshot");
    let open = || Snapshots::open(folder.path(), None).unwrap();
    let assert_is_read = |snapshots: Snapshots| {
        let mut chunks = snapshots.current().unwrap().snapshot.chunks().unwrap();
        assert_eq!(chunks.next_chunk().unwrap().unwrap(), records);
        assert_eq!(snapshots.current_bytes(), records.len() as u64);
    };
    let snapshots = open();
    let built = snapshots.build(SnapshotMeta::default(), state.snapshot().unwrap());
    built.unwrap();
    assert_is_read(snapshots);
    assert_is_read(open());

    let compressed = std::fs::read(&path).unwrap();
    let mut plain = Vec::new();
    GzDecoder::new(compressed.as_slice())
        .read_to_end(&mut plain)
        .unwrap();
    std::fs::write(&path, &plain).unwrap();
    assert_is_read(open());
    ImageReader::begin(plain.as_slice()).unwrap().verify().unwrap();
    assert!(compressed.len() < plain.len() / 4, "{} bytes", compressed.len());

    let mut changed = compressed.clone();
    changed[compressed.len() / 2] ^= 1;
    let cut = &compressed[..compressed.len() - 1];
    let extended = [&compressed[..], b"\0"].concat();
    for damaged in [&changed[..], cut, &extended[..]] {
        std::fs::write(&path, damaged).unwrap();
        assert!(open().current().is_none());
    }
}
