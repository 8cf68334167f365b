//! A node's ID, name and generation (start count), stored in its data folder.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use troupe_protocol::cluster::{Generation, NodeName};
use troupe_protocol::id::NodeId;
use troupe_store::files;
use ulid::Ulid;

use super::{FOLDER, IdentityError};

const FILE: &str = "node.json";
/// The longest part of a host name in a node's name, in bytes.
const HOST_BYTES_MAX: usize = 24;

/// A node's own record: `cluster/node.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeRecord {
    /// Made at the first start.
    pub id: NodeId,
    /// From the setting; otherwise derived from the host name at the first start.
    pub name: NodeName,
    /// The node's start count, from 1.
    pub generation: Generation,
}

impl NodeRecord {
    /// Increments the node's generation, and stores it before other nodes learn of the start.
    ///
    /// `known` is the ID of a node that had one before this file existed; `name` is the configured name.
    pub fn begin_start(
        data: &Path,
        known: Option<NodeId>,
        name: Option<NodeName>,
    ) -> Result<Self, IdentityError> {
        if let Some(record) = Self::begin_next_start(data, name.clone())? {
            return Ok(record);
        }
        let damaged = |reason: String| damaged(data, reason);
        let record = Self {
            id: known.unwrap_or_else(|| NodeId::from_ulid(Ulid::generate())),
            name: match name {
                Some(name) => name,
                None => default_name(&host_name(), fastrand::u16(..)).map_err(damaged)?,
            },
            generation: Generation(1),
        };
        record.write(data)?;
        Ok(record)
    }

    /// As [`begin_start`](Self::begin_start), when the node has been started before; nothing when it has not.
    pub fn begin_next_start(data: &Path, name: Option<NodeName>) -> Result<Option<Self>, IdentityError> {
        let Some(kept) = Self::read(data)? else {
            return Ok(None);
        };
        let record = Self {
            id: kept.id,
            name: name.unwrap_or(kept.name),
            generation: Generation(kept.generation.0 + 1),
        };
        record.write(data)?;
        Ok(Some(record))
    }

    /// The node to which a data folder belongs; nothing when it has never been started.
    pub fn read(data: &Path) -> Result<Option<Self>, IdentityError> {
        let Some(text) = files::read_private(&file(data))? else {
            return Ok(None);
        };
        let kept = serde_json::from_str(&text).map_err(|error| damaged(data, error.to_string()))?;
        Ok(Some(kept))
    }

    fn write(&self, data: &Path) -> Result<(), IdentityError> {
        files::create_private_folder(&data.join(FOLDER))?;
        let text = serde_json::to_string_pretty(self).map_err(|error| damaged(data, error.to_string()))?;
        Ok(files::write_private(&file(data), format!("{text}\n").as_bytes())?)
    }
}

fn file(data: &Path) -> PathBuf {
    data.join(FOLDER).join(FILE)
}

fn damaged(data: &Path, reason: String) -> IdentityError {
    IdentityError::Damaged {
        file: file(data),
        reason,
    }
}

fn host_name() -> String {
    std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default()
}

/// The host's name as far as a node's name can hold it, and a suffix, because a host may run several nodes.
fn default_name(host: &str, suffix: u16) -> Result<NodeName, String> {
    let first_label = host.trim().split('.').next().unwrap_or_default();
    let allowed = first_label.chars().map(|letter| letter.to_ascii_lowercase());
    let allowed =
        allowed.filter(|letter| letter.is_ascii_lowercase() || letter.is_ascii_digit() || *letter == '-');
    let host: String = allowed
        .skip_while(|letter| *letter == '-')
        .take(HOST_BYTES_MAX)
        .collect();
    let host = if host.is_empty() { "node" } else { &host };
    format!("{host}-{suffix:04x}")
        .parse()
        .map_err(|error| format!("{error}"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn starts_are_counted_and_the_name_is_kept_unless_the_setting_changes_it() {
        let data = tempfile::tempdir().unwrap();
        let first = NodeRecord::begin_start(data.path(), None, None).unwrap();
        let second = NodeRecord::begin_start(data.path(), None, None).unwrap();
        assert_eq!(
            (first.generation, second.generation),
            (Generation(1), Generation(2))
        );
        assert_eq!((&first.id, &first.name), (&second.id, &second.name));
        let renamed = NodeRecord::begin_start(data.path(), None, Some("alpha".parse().unwrap())).unwrap();
        assert_eq!((renamed.id, renamed.name.as_str()), (first.id, "alpha"));
    }

    #[test]
    fn any_host_name_gives_a_name() {
        for (host, name) in [
            ("Web-01.example.org\n", "web-01-00ff"),
            ("", "node-00ff"),
            ("--", "node-00ff"),
            ("ÄÖ_x", "x-00ff"),
        ] {
            assert_eq!(default_name(host, 0xff).unwrap().as_str(), name);
        }
        assert!(default_name(&"a".repeat(80), 1).is_ok());
    }

    #[test]
    fn the_file_keeps_its_format() {
        troupe_store::pinned::assert_json::<NodeRecord>("data/cluster/node.json");
    }
}
