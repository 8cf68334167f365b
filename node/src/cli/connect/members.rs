//! The addresses of the other nodes of the cluster: `members.json` in the data folder. The running node keeps the file up to date;
//! `troupe connect` uses it while that node is down. All nodes know the same keys. No key is sent unencrypted to another machine.

use std::{
    fs,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};
use troupe_actors::store::files;
use troupe_edge::EdgeState;
use url::{Host, Url};

use crate::cli::{Target, client::certain_folder};

/// File in the data folder with the addresses of the other nodes.
const MEMBERS_FILE: &str = "members.json";

/// The content of [`MEMBERS_FILE`].
#[derive(Debug, Default, Serialize, Deserialize)]
struct MembersFile {
    /// Where clients reach the other nodes, such as `http://192.0.2.8:7500`.
    urls: Vec<String>,
}

/// The node that the flags select, followed by the other nodes of its cluster that may get the key. A node that is named by its
/// address stands alone.
pub fn targets(target: &Target) -> Vec<Target> {
    let mut targets = vec![target.clone()];
    if target.node.is_none()
        && let Some(folder) = certain_folder(target)
    {
        let others = read(&folder).into_iter().filter(|url| may_get_key(url));
        let others = others.map(|url| Target {
            data: Some(folder.clone()), // has the key
            node: Some(url),
            ..target.clone()
        });
        targets.extend(others);
    }
    targets
}

/// One of these nodes: each turn is that of the next one.
pub fn target_of(target: &Target, turn: usize) -> Target {
    let mut targets = targets(target);
    targets.swap_remove(turn % targets.len())
}

/// Whether a key may be sent to this address, which the user has not named: only with TLS, or within this machine.
fn may_get_key(url: &str) -> bool {
    let Ok(url) = Url::parse(url) else {
        return false;
    };
    let is_here = match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.to_canonical().is_loopback(),
        None => false,
    };
    url.scheme() == "https" || (url.scheme() == "http" && is_here)
}

fn read(folder: &Path) -> Vec<String> {
    let text = fs::read(folder.join(MEMBERS_FILE)).unwrap_or_default();
    let file: MembersFile = serde_json::from_slice(&text).unwrap_or_default();
    file.urls
}

/// Stores the addresses whenever the members change. Ends with the node.
pub async fn store(data: PathBuf, state: EdgeState) {
    let edge = &state.config.edge;
    let has_tls = edge.tls.is_on() || !edge.acme.hosts.is_empty();
    let public_url = state.address.public_url().map(str::to_owned);
    let mut epochs = state.cluster.epochs();
    let mut stored = None;
    loop {
        let membership = state.cluster.membership();
        let others = membership
            .members
            .values()
            .filter(|member| member.id != state.node_id);
        let urls: Vec<String> = others.filter_map(|member| member.url(has_tls)).collect();
        let urls = match urls.is_empty() {
            true => urls,
            // The public address may lead to any node.
            false => public_url.iter().cloned().chain(urls).collect(),
        };
        if stored.as_ref() != Some(&urls) {
            let (folder, content) = (data.clone(), urls.clone());
            let written = tokio::task::spawn_blocking(move || write(&folder, content)).await;
            match written {
                Ok(Ok(())) => stored = Some(urls),
                Ok(Err(error)) => {
                    tracing::warn!(
                        %error,
                        "cannot store the addresses of the other nodes for `troupe connect`"
                    );
                }
                Err(_) => return, // the node is stopping
            }
        }
        if epochs.changed().await.is_err() {
            return;
        }
    }
}

/// Replaces the file. A node without others gets none.
fn write(folder: &Path, urls: Vec<String>) -> Result<(), String> {
    let path = folder.join(MEMBERS_FILE);
    if urls.is_empty() && !path.exists() {
        return Ok(());
    }
    let text = serde_json::to_vec(&MembersFile { urls }).map_err(|error| error.to_string())?;
    files::write_private(&path, &text).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::os::unix::fs::PermissionsExt;

    use troupe_protocol::{
        cluster::{Generation, Member, MemberState, Role},
        id::NodeId,
        time::Timestamp,
    };

    use super::*;

    fn member(cluster_address: &str, edge_address: &str) -> Member {
        Member {
            id: format!("{:026}", 1).parse::<NodeId>().unwrap(),
            name: "beta".parse().unwrap(),
            generation: Generation(1),
            role: Role::Voter,
            state: MemberState::Up,
            cluster_address: cluster_address.to_owned(),
            edge_address: edge_address.to_owned(),
            version: String::new(),
            joined_at: Timestamp::from_unix_ms(0),
        }
    }

    #[test]
    fn members_are_reached_where_they_listen_for_clients() {
        for (cluster_address, edge_address, url) in [
            ("192.0.2.8:7501", "192.0.2.8:7500", Some("https://192.0.2.8:7500")),
            (
                "beta.example.org:7501",
                "0.0.0.0:7500",
                Some("https://beta.example.org:7500"),
            ),
            (
                "[2001:db8::1]:7501",
                "[::]:7500",
                Some("https://[2001:db8::1]:7500"),
            ),
            ("192.0.2.8:7501", "127.0.0.1:7500", None),
            ("127.0.0.1:7511", "127.0.0.1:7510", Some("http://127.0.0.1:7510")),
            ("127.0.0.1:7511", "0.0.0.0:7510", Some("http://127.0.0.1:7510")),
            ("127.0.0.1:7511", "127.0.0.2:7510", Some("http://127.0.0.2:7510")),
            ("192.0.2.8:7501", "", None),
        ] {
            let member = member(cluster_address, edge_address);
            assert_eq!(
                member.url(true).as_deref(),
                url,
                "{cluster_address}, {edge_address}"
            );
        }
        let member = member("192.0.2.8:7501", "192.0.2.8:7500");
        assert_eq!(member.url(false).as_deref(), Some("http://192.0.2.8:7500"));
    }

    #[test]
    fn a_key_leaves_this_machine_only_with_tls() {
        let folder = tempfile::tempdir().unwrap();
        let target = Target {
            data: Some(folder.path().to_owned()),
            node: None,
            key: None,
            json: false,
        };
        let safe = [
            "https://192.0.2.8:7500",
            "https://troupe.example.org",
            "http://127.0.0.2:7500",
            "http://[::1]:7500",
            "http://localhost:7500",
        ];
        let unsafe_urls = [
            "http://192.0.2.8:7500",
            "http://troupe.example.org",
            "http://localhost.example.org",
            "http://[2001:db8::1]:7500",
            "192.0.2.8:7500",
        ];
        let urls = safe.iter().chain(&unsafe_urls).map(|url| (*url).to_owned());
        write(folder.path(), urls.collect()).unwrap();
        let others = targets(&target).into_iter().filter_map(|target| target.node);
        assert_eq!(others.collect::<Vec<_>>(), safe);
    }

    #[test]
    fn other_nodes_follow_the_selected_one_with_the_same_key() {
        let folder = tempfile::tempdir().unwrap();
        let target = Target {
            data: Some(folder.path().to_owned()),
            node: None,
            key: None,
            json: false,
        };
        write(folder.path(), Vec::new()).unwrap();
        assert!(
            !folder.path().join(MEMBERS_FILE).exists(),
            "a node without others"
        );
        assert_eq!(targets(&target).len(), 1);
        write(folder.path(), vec!["http://127.0.0.1:7510".to_owned()]).unwrap();
        let metadata = fs::metadata(folder.path().join(MEMBERS_FILE)).unwrap();
        assert_eq!(metadata.permissions().mode() & 0o777, 0o600);
        let nodes = [0, 1, 2].map(|turn| target_of(&target, turn).node);
        assert_eq!(nodes, [None, Some("http://127.0.0.1:7510".to_owned()), None]);
        assert_eq!(target_of(&target, 1).data, target.data, "the folder has the key");

        let named = Target {
            node: Some("http://192.0.2.7:7500".to_owned()),
            ..target
        };
        assert_eq!(targets(&named).len(), 1, "the address may be on another machine");
    }
}
