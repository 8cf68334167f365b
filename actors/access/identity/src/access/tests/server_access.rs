//! What a node leaves behind if it dies between two writes opens no server.

use serde_json::{Value, json};
use troupe_policy::ServerDefaults;
use troupe_protocol::access::ServerAccess;
use troupe_protocol::time::Timestamp;

use super::*;

const SHORTLY: Duration = Duration::from_millis(5);

async fn allow(access: &AccessHandle, admin: &Principal, servers: &[&str]) -> AccessRule {
    let servers = servers.iter().map(|name| (*name).to_owned()).collect();
    let new = NewAccessRule::new(RuleEffect::Allow, vec![RuleCaller::Everyone], servers);
    access.add_rule(new, Vec::new(), false, admin).await.unwrap()
}

fn allowed(access: &AccessHandle) -> BTreeSet<String> {
    let policy = access.policy().load_full();
    policy
        .rules()
        .map(|rule| rule.definition.servers.join(","))
        .collect()
}

/// The audit entry that is part of a removal's write.
async fn note_removal(store: &Store, server: &str, at: Timestamp) {
    let id = troupe_protocol::access::AuditId::from_ulid(ulid::Ulid::from_parts(
        at.unix_ms().try_into().unwrap(),
        server.len() as u128,
    ));
    let record = json!({
        "common": { "id": id, "at": at, "principal": "admin", "role": "admin", "action": "", "subject": "", "outcome": "succeeded" },
        "entries": [{ "action": "server.remove", "subject": server }], "salt": "", "previous": null,
    });
    let tree = store.replicated::<Value>("audit_chain", 1, LifeCycle::TEST);
    tree.put(&id.to_string(), &record).await.unwrap();
}

#[tokio::test]
async fn an_unfinished_removal_loses_its_allow_rules_once() {
    let folder = tempfile::tempdir().unwrap();
    let (access, first, root, _) = started(folder.path()).await;
    let admin = first.unwrap().principal();
    allow(&access, &admin, &["wiki"]).await;
    allow(&access, &admin, &["crm", "shop", "wiki"]).await;
    for server in ["wiki", "crm"] {
        note_removal(access.trees.directory.store(), server, clock::now()).await;
    }
    tokio::time::sleep(SHORTLY).await;
    allow(&access, &admin, &["later", "wiki"]).await;

    access.finish_removals().await.unwrap();
    assert_eq!(allowed(&access), ["later,wiki", "shop"].map(str::to_owned).into());
    let _ = root.shutdown().await;
}

#[tokio::test]
async fn a_rule_for_an_unknown_server_ends_if_it_is_older_than_the_audit_log() {
    for (log_begins_after_s, expected) in [(1, vec!["wiki"]), (3_600, vec![])] {
        let folder = tempfile::tempdir().unwrap();
        let (access, first, root, _) = started(folder.path()).await;
        allow(&access, &first.unwrap().principal(), &["wiki"]).await;
        let first_entry_at = clock::now().plus(Duration::from_secs(log_begins_after_s));
        note_removal(access.trees.directory.store(), "other", first_entry_at).await;

        access.finish_removals().await.unwrap();
        assert_eq!(Vec::from_iter(allowed(&access)), expected);
        let _ = root.shutdown().await;
    }
}

#[tokio::test]
async fn the_default_that_a_restore_writes_first_closes_a_server_without_any_rule() {
    let folder = tempfile::tempdir().unwrap();
    let (access, first, root, _) = started(folder.path()).await;
    let admin = first.unwrap().principal();
    let lasting = allow(&access, &admin, &["lasting"]).await;
    let former = allow(&access, &admin, &["dropped", "replaced"]).await;
    let restored = allow(&access, &admin, &["replaced"]).await;
    let servers = ["dropped", "lasting", "replaced"];

    let mut defaults = ServerDefaults::default();
    defaults.keep_closed_during(
        &servers.map(str::to_owned).into(),
        &[&lasting, &former],
        &[&lasting, &restored],
    );
    assert_eq!(
        servers.map(|server| defaults.access(server)),
        [ServerAccess::Admins, ServerAccess::Open, ServerAccess::Closed]
    );
    let _ = root.shutdown().await;
}
