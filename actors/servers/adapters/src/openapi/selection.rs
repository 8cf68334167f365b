//! Which operations of a document become tools. Pure.

use std::collections::BTreeSet;

use serde_json::Value;

use super::document::DocumentError;

const TAGS_SHOWN_MAX: usize = 20;

/// Tags, beginnings of paths, and IDs of operations. An empty selection takes all operations.
pub(super) struct OperationSelection<'a> {
    wanted: &'a [String],
    matched: BTreeSet<&'a String>,
    tags: BTreeSet<&'a str>,
}

impl<'a> OperationSelection<'a> {
    pub fn new(wanted: &'a [String]) -> Self {
        Self {
            wanted,
            matched: BTreeSet::new(),
            tags: BTreeSet::new(),
        }
    }

    pub fn takes(&mut self, path: &str, operation: &'a Value) -> bool {
        let tags = operation["tags"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_str);
        self.tags.extend(tags.clone());
        let names = tags.chain(operation["operationId"].as_str());
        let matches = |wanted: &&String| match path.strip_prefix(wanted.trim_end_matches('/')) {
            Some(rest) if wanted.starts_with('/') => {
                rest.is_empty() || rest.starts_with(['/', '(', ':', '.'])
            }
            _ => names.clone().any(|name| name.eq_ignore_ascii_case(wanted)),
        };
        let matching: Vec<_> = self.wanted.iter().filter(matches).collect();
        self.matched.extend(&matching);
        self.wanted.is_empty() || !matching.is_empty()
    }

    /// Fails if a part of the selection has matched no operation.
    pub fn check(&self) -> Result<(), DocumentError> {
        let Some(wanted) = self.wanted.iter().find(|wanted| !self.matched.contains(wanted)) else {
            return Ok(());
        };
        let tags: Vec<&str> = self.tags.iter().copied().take(TAGS_SHOWN_MAX).collect();
        Err(DocumentError::Selection {
            wanted: wanted.clone(),
            tags: if tags.is_empty() {
                "none".to_owned()
            } else {
                tags.join(", ")
            },
        })
    }
}
