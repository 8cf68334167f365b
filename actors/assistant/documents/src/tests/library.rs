//! Rights, paths and versions.

use troupe_policy::{Policy, PolicyRecords};
use troupe_protocol::access::{Delegation, Group, User, UserId, UserKind};
use troupe_reading::sql::query::RowLimit;
use ulid::Ulid;

use super::*;

fn user(name: &str, groups: &[&str]) -> (User, Principal) {
    let user = User {
        id: UserId::from_ulid(Ulid::generate()),
        name: name.to_owned(),
        kind: UserKind::Person,
        role: Role::User,
        is_deactivated: false,
        expires_at: None,
        groups: texts(groups),
        claims: Vec::new(),
        accounts: Vec::new(),
        created_at: Timestamp::from_unix_ms(0),
        created_by: String::new(),
    };
    let principal = Principal::of_user(name, Role::User, user.id);
    (user, principal)
}

fn texts(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

fn team() -> CollectionName {
    "team".parse().unwrap()
}

impl Bed {
    /// Publishes these users, and the group `sales` with this creation time.
    fn publish(&self, users: &[&User], created_ms: i64) {
        let sales = Group {
            name: "sales".to_owned(),
            claims: Vec::new(),
            delegation: Delegation::default(),
            created_at: Timestamp::from_unix_ms(created_ms),
            created_by: String::new(),
        };
        self.documents.view().policy.publish(Policy::new(PolicyRecords {
            users: users.iter().map(|user| (*user).clone()).collect(),
            groups: vec![sales],
            ..PolicyRecords::default()
        }));
    }

    /// Readers, writers, and those who lose their right.
    async fn grant(&self, callers: [&[&str]; 3], by: &Principal) -> Result<Collection, DocumentError> {
        let [add_readers, add_writers, remove] = callers.map(texts);
        let patch = CollectionPatch {
            take_over: false,
            shared: None,
            add_readers,
            add_writers,
            remove,
        };
        self.documents.change_collection_rights(&team(), &patch, by).await
    }

    async fn upload(
        &self,
        collection: &str,
        path: &str,
        text: &str,
        by: &Principal,
    ) -> Result<Document, DocumentError> {
        let new = NewDocument {
            name: path.rsplit('/').next().unwrap().to_owned(),
            media_type: None,
            encoding: None,
            path: Some(path.to_owned()),
            collection: collection.parse().unwrap(),
            file: Bytes::copy_from_slice(text.as_bytes()),
            mode: UploadMode::Add,
        };
        self.documents.writer().add(new, by).await
    }

    /// Uploads to `team`, and waits until the version is read.
    async fn put(&self, path: &str, text: &str, by: &Principal) -> Document {
        let added = self.upload("team", path, text, by).await.unwrap();
        let read = self
            .documents
            .ready(&[added.id], by, Deadline::within(PATIENCE))
            .await;
        read.unwrap().remove(0)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rights_follow_the_policy_and_never_pass_to_a_namesake() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let (ada, as_ada) = user("ada", &[]);
    let (mut bob, as_bob) = user("bob", &["sales"]);
    let (cy, as_cy) = user("cy", &[]);
    bed.publish(&[&ada, &bob, &cy], 0);
    bed.put("plan.txt", "The harbour is dredged.", &as_ada).await;
    bed.grant([&["group:sales"], &["user:cy"], &[]], &as_ada)
        .await
        .unwrap();
    let note = bed.put("note.txt", "The harbour is deep.", &as_cy).await;
    assert_eq!(bed.find("harbour", &as_bob).await.len(), 2);
    let refused = bed.upload("team", "plan.txt", "No.", &as_bob).await.unwrap_err();
    assert_eq!(refused.code(), Code::Forbidden);
    let refused = bed.grant([&["everyone"], &[], &[]], &as_cy).await.unwrap_err();
    assert_eq!(refused.code(), Code::Forbidden);
    let seen = bed.documents.list_collections(&as_cy).remove(0);
    assert!(seen.may_write && !seen.may_manage && seen.readers.is_empty());

    let admin = named("eve", Role::Admin);
    assert!(bed.documents.list_collections(&admin)[0].may_manage);
    assert_eq!(bed.find("harbour", &admin).await, [], "no role reads");
    let mut restricted = Principal {
        is_restricted: true,
        ..as_cy.clone()
    };
    assert_eq!(bed.find("harbour", &restricted).await, []);
    restricted.calls_document_tool = true;
    assert_eq!(bed.find("harbour", &restricted).await.len(), 2);
    assert!(bed.upload("team", "plan.txt", "No.", &restricted).await.is_err());

    let (other_cy, as_other_cy) = user("cy", &[]);
    bed.publish(&[&ada, &bob, &other_cy], 1);
    assert_eq!(bed.find("harbour", &as_bob).await, [], "another group");
    assert_eq!(bed.find("harbour", &as_other_cy).await, [], "another user");
    bob.groups.clear();
    bed.publish(&[&ada, &bob, &cy], 0);
    assert_eq!(bed.find("harbour", &as_bob).await, [], "has left the group");

    let private = bed.grant([&[], &[], &["user:cy", "group:sales"]], &as_ada).await;
    assert!(private.unwrap().writers.is_empty());
    assert!(bed.documents.is_withdrawn(note.id, &as_cy));
    assert!(bed.documents.file(note.id, &as_cy).await.is_err());
    assert!(bed.documents.remove(note.id, &as_cy).await.is_err());
    let wrong: [[&[&str]; 3]; 4] = [
        [&[], &[], &["user:cy"]],
        [&["user:nobody"], &[], &[]],
        [&["cy"], &[], &[]],
        [&["user:cy"], &["user:cy"], &[]],
    ];
    for callers in wrong {
        let refused = bed.grant(callers, &as_ada).await.unwrap_err();
        assert_eq!(refused.code(), Code::InvalidField, "{refused}");
    }
    let shared = bed.grant([&["everyone"], &[], &[]], &as_ada).await.unwrap();
    assert!(shared.shared && shared.readers == ["everyone"]);
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_version_replaces_the_former_one_which_citations_still_open() {
    let (folder, store) = store();
    let bed = bed(&store).await;
    let ada = named("ada", Role::User);
    let first = bed.put("a/lease.txt", "The rent is 900 euros.", &ada).await;
    let second = bed.put("a/lease.txt", "The rent is 950 euros.", &ada).await;
    let same = bed.put("a/lease.txt", "The rent is 950 euros.", &ada).await;
    assert_eq!((same.id, same.version), (second.id, 2));
    let found = bed.find("rent", &ada).await;
    assert!(
        found.len() == 1 && found[0].0 == "a/lease.txt" && found[0].2.contains("950"),
        "{found:?}"
    );
    let old = bed.documents.get(first.id, &ada).await.unwrap();
    assert_eq!(
        (old.status, old.replaced_by),
        (DocumentStatus::Ready, Some(second.id))
    );
    assert_eq!(bed.documents.view().searchable().count(), bed.documents.count());
    let cited = bed
        .documents
        .searcher()
        .passages(first.id, None, &ada)
        .await
        .unwrap();
    assert!(cited[0].text.contains("900"));
    for name in [first.id.to_string().as_str(), "a/lease.txt", "lease.txt", "lease"] {
        assert_eq!(bed.documents.find(name, &ada).await.unwrap(), second.id);
    }

    let reverted = bed.put("a/lease.txt", "The rent is 900 euros.", &ada).await;
    assert_eq!(reverted.version, 3);
    assert!(bed.find("rent", &ada).await[0].2.contains("900"));
    let other = bed.put("b/lease.txt", "The rent is 10 euros.", &ada).await;
    let ambiguous = bed.documents.find("lease.txt", &ada).await.unwrap_err();
    assert!(
        ambiguous
            .to_string()
            .ends_with("team/a/lease.txt, team/b/lease.txt"),
        "{ambiguous}"
    );

    bed.documents.remove(first.id, &ada).await.unwrap();
    assert!(bed.documents.view().documents.keys().eq([&other.id]));
    let refused = bed.documents.remove_collection(&team(), false, &ada).await;
    assert_eq!(refused.unwrap_err().code(), Code::StillInUse);
    bed.documents
        .remove_collection(&team(), true, &ada)
        .await
        .unwrap();
    assert_eq!(bed.documents.list_collections(&ada), []);
    eventually(PATIENCE, || blobs_in(folder.path()) == 0)
        .await
        .unwrap();
    assert!(store.raw_records("document_paths", "").unwrap().is_empty());
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_id_of_a_replaced_version_means_the_present_one_in_searches_and_sql() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let ada = named("ada", Role::User);
    let old = bed.put("rents.csv", "Flat,Rent\nA,900\nB,700\n", &ada).await.id;
    let new = bed.put("rents.csv", "Flat,Rent\nA,950\nB,700\n", &ada).await.id;
    let documents = &bed.documents;
    let deadline = Deadline::within(PATIENCE);
    let (rows, _) = documents
        .tables()
        .query(
            "SELECT max(Rent) FROM rents",
            &[old],
            Vec::new(),
            RowLimit::FOR_READING,
            &ada,
            deadline,
        )
        .await
        .unwrap();
    assert!(rows.as_markdown().contains("950"));
    let listed = documents.tables().list(&[old], &ada, deadline).await.unwrap();
    assert!(listed.text.unwrap().contains("950"));
    let search = |ids: &[DocumentId]| SearchRequest {
        text: "rent".to_owned(),
        documents: ids.to_vec(),
        ..SearchRequest::default()
    };
    assert_eq!(
        documents
            .searcher()
            .search(&search(&[old, new]), &ada)
            .await
            .unwrap(),
        documents.searcher().search(&search(&[new]), &ada).await.unwrap()
    );
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn uploads_to_one_path_take_turns_and_keep_a_hundred_versions() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let [ada, bob] = ["ada", "bob"].map(|name| named(name, Role::User));
    let of_bob = bed.upload("personal", "log.txt", "Bob's.", &bob).await.unwrap();
    let mut numbers = Vec::new();
    for round in 0..51 {
        let one = format!("One {round}.");
        let other = format!("Other {round}.");
        let (one, other) = tokio::join!(
            bed.upload("personal", "log.txt", &one, &ada),
            bed.upload("personal", "log.txt", &other, &ada)
        );
        numbers.extend([one.unwrap().version, other.unwrap().version]);
    }
    numbers.sort_unstable();
    assert!(numbers.into_iter().eq(1..=102));
    let listed = bed.documents.list(None, &ada);
    assert_eq!((listed.len(), listed[0].version), (1, 102));
    assert_eq!(bed.documents.list(None, &bob)[0].id, of_bob.id);
    assert_eq!(
        (bed.documents.count(), bed.documents.view().documents.len()),
        (2, 101)
    );
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_erasure_leaves_the_library_of_a_team_to_the_administrators() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let (ada, as_ada) = user("ada", &[]);
    let (bob, as_bob) = user("bob", &["sales"]);
    bed.publish(&[&ada, &bob], 0);
    let draft = bed.put("plan.txt", "The harbour is silted.", &as_ada).await;
    bed.put("plan.txt", "The harbour is dredged.", &as_ada).await;
    bed.add("diary.txt", b"The harbour was quiet.", Some("own"), &as_ada)
        .await;
    bed.grant([&["group:sales"], &[], &[]], &as_ada).await.unwrap();
    bed.publish(&[&bob], 0);
    let erased = bed
        .documents
        .erase_documents(&[as_ada.identity()], "erased-1")
        .await;
    assert_eq!(erased.unwrap(), (1, texts(&["team"])));
    assert_eq!(bed.documents.list(None, &as_bob)[0].owner, "erased-1");
    assert!(bed.documents.file_of_any(draft.id).await.is_err());
    assert_eq!(bed.documents.view().collections.len(), 1);
    let admin = named("eve", Role::Admin);
    bed.grant([&[], &[], &["group:sales"]], &admin).await.unwrap();
    bed.documents
        .remove_collection(&team(), true, &admin)
        .await
        .unwrap();
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rights_follow_the_renames_of_a_group() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let ada = named("ada", Role::User);
    bed.publish(&[], 0);
    bed.put("plan.txt", "The harbour is dredged.", &ada).await;
    bed.grant([&["group:sales"], &[], &[]], &ada).await.unwrap();
    let trees = DocumentTrees::open(&store);
    let mut batch = troupe_store::RecordBatch::default();
    trees.rename_group(&mut batch, "sales", "trade").unwrap();
    trees.rename_group(&mut batch, "trade", "export").unwrap();
    store.write_whole(batch).await.unwrap();
    let renamed = trees.collection(&team()).unwrap().unwrap();
    assert_eq!(renamed.readers[0].caller.to_string(), "group:export");
    bed.root.shutdown().await;
}
