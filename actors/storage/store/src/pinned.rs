//! Stored formats other than records are pinned: entries of the log, votes, headers of snapshots and backups, state files.
//!
//! `pinned.txt` has a sample of each, as version 0.1.0 or a later one wrote it. Samples are only ever added.
#![allow(clippy::unwrap_used, reason = "for tests")]

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;
use troupe_protocol::wire;

const SAMPLES: &str = include_str!("pinned.txt");

const FORMAT_CHANGED: &str = "\
This changes a stored format. A node must open the data folders of all earlier versions, and nodes of two versions run
together.
- Binary formats (log entries, votes, snapshots) are decoded by position: never add, remove or reorder a field or a variant.
  Add a variant at the end, and write it only once all members know it (`ClusterFormat`).
- A JSON file takes a new field with `#[serde(default, skip_serializing_if = …)]`.
Then add a sample to actors/storage/store/src/pinned.txt; never change one.";

/// Compares a value's binary form with its sample, which must be readable as well.
pub fn assert_binary<T: Serialize + DeserializeOwned>(name: &str, value: &T) {
    let encoded = wire::encode(value).unwrap();
    let sample = hex::decode(sample(name, &hex::encode(&encoded))).unwrap();
    assert_eq!(
        hex::encode(&encoded),
        hex::encode(&sample),
        "{name}: {FORMAT_CHANGED}"
    );
    let decoded =
        wire::decode::<T>(&sample).unwrap_or_else(|error| panic!("{name}: {error}\n{FORMAT_CHANGED}"));
    assert_eq!(wire::encode(&decoded).unwrap(), sample, "{name}");
}

/// Reads the sample of a JSON file, and compares what is written then.
pub fn assert_json<T: Serialize + DeserializeOwned + Debug>(name: &str) {
    let sample = sample(name, "");
    let value = serde_json::from_str::<T>(sample);
    let value = value.unwrap_or_else(|error| panic!("{name}: {error}\n{FORMAT_CHANGED}"));
    assert_eq!(
        serde_json::to_string(&value).unwrap(),
        sample,
        "{name}: {FORMAT_CHANGED}"
    );
}

/// Compares text, or bytes in hexadecimal, with its sample.
pub fn assert_text(name: &str, text: &str) {
    assert_eq!(text, sample(name, text), "{name}: {FORMAT_CHANGED}");
}

fn sample(name: &str, present: &str) -> &'static str {
    let mut samples = SAMPLES.lines().filter_map(|line| line.split_once(' '));
    let sample = samples.find(|(known, _)| *known == name);
    let missing =
        || panic!("no sample; add this line to actors/storage/store/src/pinned.txt:\n{name} {present}");
    sample.map_or_else(missing, |(_, sample)| sample)
}
