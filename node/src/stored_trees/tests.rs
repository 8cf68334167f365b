//! Stored formats are pinned: what an earlier version wrote must be read, and written in the same way.
//!
//! `records.jsonl` has a sample of every record type, as version 0.1.0 or a later one wrote it. Samples are
//! only ever added. Other formats: `troupe_store::pinned`.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::value::RawValue;
use troupe_protocol::record::TreeScope;
use troupe_store::Store;

use super::open;

const RECORDS: &str = include_str!("records.jsonl");

const RECORD_CHANGED: &str = "\
This changes the format of stored records. Nodes of earlier versions read them, and this one reads theirs.
- A new field needs `#[serde(default, skip_serializing_if = …)]`; the existing samples then stay as they are.
- Any other change needs a higher schema version of the tree, a type that still decodes the old samples, and a sample of the
  new version in node/src/stored_trees/records.jsonl. Keep the old samples.";

#[derive(Deserialize)]
struct Sample<'a> {
    scope: TreeScope,
    tree: String,
    schema: u16,
    key: String,
    #[serde(borrow)]
    value: &'a RawValue,
}

#[test]
fn stored_records_keep_their_format() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    open(&store).unwrap();
    let mut present = BTreeSet::new();
    for line in RECORDS.lines() {
        let sample: Sample<'_> = serde_json::from_str(line).unwrap();
        let Sample {
            scope,
            tree,
            schema,
            key,
            value,
        } = sample;
        let rewritten = store.rewrite_record(scope, &tree, &key, schema, value.get());
        let (current, rewritten) =
            rewritten.unwrap_or_else(|error| panic!("{error}\n{line}\n{RECORD_CHANGED}"));
        if schema == current {
            assert_eq!(rewritten, value.get(), "tree `{tree}`: {RECORD_CHANGED}");
            present.insert((scope, tree));
        }
    }
    let known = store
        .known_trees()
        .into_iter()
        .map(|(scope, tree)| (scope, tree.to_owned()));
    let missing: Vec<_> = known.filter(|tree| !present.contains(tree)).collect();
    assert!(
        missing.is_empty(),
        "no sample of the present schema version in records.jsonl: {missing:?}"
    );
}
