//! Whether the sources of secrets outside of Troupe answer, and whether all nodes have them.

use std::collections::{BTreeMap, BTreeSet};

use troupe_client::Target;
use troupe_client::client::Client;
use troupe_config::Config;
use troupe_protocol::{
    access::SecretSourceInfo,
    api::Page,
    cluster::{ClusterStatus, MemberState},
};
use troupe_secrets::secret_sources::SecretSources;

use super::{Check, CheckVerdict};

/// A check for each source. The running node asks them, because its user may read more files than the user of the command.
pub(super) async fn check(node: Option<&Target>, config: &Config) -> Vec<Check> {
    let client = node.and_then(|node| Client::find(node).ok());
    let missing = match &client {
        Some(client) => missing_sections(&sections_of_nodes(client).await.unwrap_or_default()),
        None => Vec::new(),
    };
    if config.secrets.is_empty() {
        return missing;
    }
    let of_node = match &client {
        Some(client) => sources_of(client, None).await,
        None => None,
    };
    let (sources, failure) = match of_node {
        Some(sources) => (sources, CheckVerdict::Error),
        None => match SecretSources::new(config.secret_sources()) {
            Ok(sources) => (sources.list().await, CheckVerdict::Warning),
            Err(reason) => return vec![Check::new("secrets", CheckVerdict::Error, reason)],
        },
    };
    let check = |source: SecretSourceInfo| {
        let name = format!("secrets.{}", source.name);
        match source.error {
            Some(error) => Check::new(&name, failure, error),
            None => Check::new(&name, CheckVerdict::Ok, "available"),
        }
    };
    sources.into_iter().map(check).chain(missing).collect()
}

/// The sources of the node that answers, or of another one.
async fn sources_of(client: &Client, node: Option<String>) -> Option<Vec<SecretSourceInfo>> {
    let query: Vec<(&str, String)> = node.map(|node| ("node", node)).into_iter().collect();
    let sources = client.get(&["secret-sources"], &query).await.ok()?;
    let sources: Page<SecretSourceInfo> = serde_json::from_value(sources).ok()?;
    Some(sources.items)
}

/// The names of the sources of each node that is up, by the name of the node.
async fn sections_of_nodes(client: &Client) -> Option<BTreeMap<String, BTreeSet<String>>> {
    let status = client.get(&["cluster"], &[]).await.ok()?;
    let status: ClusterStatus = serde_json::from_value(status).ok()?;
    let mut sections = BTreeMap::new();
    for member in status.members.into_iter().map(|known| known.member) {
        if member.state == MemberState::Down {
            continue;
        }
        if let Some(sources) = sources_of(client, Some(member.id.to_string())).await {
            let names = sources.into_iter().map(|source| source.name).collect();
            sections.insert(member.name.to_string(), names);
        }
    }
    Some(sections)
}

/// A warning for each section that some nodes have and others lack.
fn missing_sections(sections: &BTreeMap<String, BTreeSet<String>>) -> Vec<Check> {
    let all: BTreeSet<&String> = sections.values().flatten().collect();
    let warning = |section: &String| {
        let without = sections.iter().filter(|(_, names)| !names.contains(section));
        let without: Vec<&str> = without.map(|(node, _)| node.as_str()).collect();
        let detail = format!(
            "cluster.toml has no section [secrets.{section}] on these nodes: {}. Add the section, then \
             restart these nodes",
            without.join(", ")
        );
        (!without.is_empty())
            .then(|| Check::new(&format!("secrets.{section}"), CheckVerdict::Warning, detail))
    };
    all.into_iter().filter_map(warning).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_without_a_section_of_the_others_is_named() {
        let sections = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        let of_nodes = BTreeMap::from([
            ("alpha".to_owned(), sections(&["corp", "files"])),
            ("beta".to_owned(), sections(&["files"])),
        ]);
        let checks = missing_sections(&of_nodes);
        assert_eq!(checks.len(), 1);
        assert!(checks.iter().all(|check| check.check == "secrets.corp"));
        assert!(
            checks
                .iter()
                .all(|check| check.detail.contains("[secrets.corp] on these nodes: beta."))
        );
    }
}
