//! The addresses of the other nodes of the cluster: `members.json` in the data folder. The running node keeps the file up to date;
//! `troupe connect` uses it while that node is down. All nodes know the same keys. No key is sent unencrypted to another machine.

use std::{fs, path::Path};

use serde::{Deserialize, Serialize};
use url::Url;

use crate::Target;
use crate::client::{address::is_safe_for_key, certain_folder};

/// File in the data folder with the addresses of the other nodes.
pub const MEMBERS_FILE: &str = "members.json";

/// The content of [`MEMBERS_FILE`].
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct MembersFile {
    /// Where clients reach the other nodes, such as `http://192.0.2.8:7500`.
    pub urls: Vec<String>,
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
    Url::parse(url).is_ok_and(|url| is_safe_for_key(&url))
}

fn read(folder: &Path) -> Vec<String> {
    let text = fs::read(folder.join(MEMBERS_FILE)).unwrap_or_default();
    let file: MembersFile = serde_json::from_slice(&text).unwrap_or_default();
    file.urls
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use troupe_protocol::{
        cluster::{Generation, Member, MemberState, Role},
        id::NodeId,
        time::Timestamp,
    };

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
}
