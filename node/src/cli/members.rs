//! Keeps the addresses of the other nodes in the data folder, for `troupe connect`.

use std::path::{Path, PathBuf};

use troupe_client::mcp_clients::connect::members::{MEMBERS_FILE, MembersFile};
use troupe_edge::EdgeState;
use troupe_runtime::blocking;
use troupe_store::files;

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
        let urls = if urls.is_empty() {
            urls
        } else {
            // The public address may lead to any node.
            public_url.iter().cloned().chain(urls).collect()
        };
        if stored.as_ref() != Some(&urls) {
            let folder = data.clone();
            let content = urls.clone();
            let written = blocking(move || write(&folder, content)).await;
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
pub fn write(folder: &Path, urls: Vec<String>) -> Result<(), String> {
    let path = folder.join(MEMBERS_FILE);
    if urls.is_empty() && !path.exists() {
        return Ok(());
    }
    let text = serde_json::to_vec(&MembersFile { urls }).map_err(|error| error.to_string())?;
    files::write_private(&path, &text).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::PermissionsExt};

    use troupe_client::Target;
    use troupe_client::mcp_clients::connect::members::{target_of, targets};

    use super::*;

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
