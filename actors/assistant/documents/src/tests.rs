//! Documents over a real store, read by a thread, found by their words.

#![allow(clippy::unwrap_used)]

mod attachments;
mod contracts;
mod earlier_releases;
mod full_disk;
mod kinds;
mod library;
mod namesakes;

use bytes::Bytes;
use troupe_blobs::BlobService;
use troupe_cluster::testkit::alone;
use troupe_multimodal::embedding::{Embedder, OwnModel};
use troupe_multimodal::files::RERANKER;
use troupe_multimodal::pool::ModelPool;
use troupe_multimodal::reranking::Reranker;
use troupe_multimodal::vision::PictureAnalysis;
use troupe_protocol::access::{Principal, Role};
use troupe_protocol::document::{Collection, CollectionName, CollectionPatch, Document, DocumentStatus};
use troupe_protocol::error::{Code, Coded};
use troupe_runtime::clock;
use troupe_runtime::testkit::{self, PATIENCE, eventually};
use troupe_runtime::{ActorPath, Root, System, SystemConfig};
use troupe_store::Store;

use super::parser_process::DocumentParser;
use super::record::ProcessingStage;
use super::*;

const CONTRACT: &[u8] = include_bytes!("../../reading/samples/contract.pdf");
const SCAN: &[u8] = include_bytes!("../../reading/samples/scan.pdf");

struct Bed {
    documents: DocumentsHandle,
    root: Root,
}

async fn bed(store: &Store) -> Bed {
    bed_with(store, Reranker::new(&ModelPool::new(Vec::new()))).await
}

async fn bed_with(store: &Store, reranker: Reranker) -> Bed {
    let read_picture: ReadPicture = Arc::new(|file| {
        let seen = PictureAnalysis {
            description: is_scan(&file).then(|| "The lighthouse keeper retires in October.".to_owned()),
            look: Some(colour(&file)),
            ..PictureAnalysis::default()
        };
        Box::pin(async { Ok(seen) })
    });
    bed_of(store, reranker, read_picture).await
}

async fn bed_of(store: &Store, reranker: Reranker, read_picture: ReadPicture) -> Bed {
    let embedder = Embedder::start(OwnModel::English, &ModelPool::new(Vec::new()));
    bed_using(alone(), store, embedder, reranker, read_picture).await
}

async fn bed_using(
    cluster: ClusterHandle,
    store: &Store,
    embedder: Embedder,
    reranker: Reranker,
    read_picture: ReadPicture,
) -> Bed {
    let blobs = troupe_blobs::testkit::service(store, cluster.clone());
    bed_on(blobs, cluster, store, embedder, reranker, read_picture).await
}

async fn bed_on(
    blobs: BlobService,
    cluster: ClusterHandle,
    store: &Store,
    embedder: Embedder,
    reranker: Reranker,
    read_picture: ReadPicture,
) -> Bed {
    let system = System::new(SystemConfig::default());
    let services = DocumentServices {
        model_pool: ModelPool::new(Vec::new()),
        store: store.clone(),
        blobs: blobs.clone(),
        parser_process: DocumentParser::Thread,
        read_picture,
        embedder,
        passages: PassageSearch::here(),
        reranker,
        cluster,
        capacity: troupe_protocol::capacity::Capacity::DEFAULT,
        index_bytes_max: 1 << 30,
        policy: troupe_policy::PolicyHandle::default(),
    };
    let (documents, child) =
        DocumentsHandle::build(&system, ActorPath::new("node/documents"), services).unwrap();
    let sweeper = blobs.child(&system, ActorPath::new("node/blobs"));
    let root = testkit::start_and_wait(&system, vec![child, sweeper])
        .await
        .unwrap();
    Bed { documents, root }
}

/// Other pictures here have one colour.
fn is_scan(picture: &[u8]) -> bool {
    image::load_from_memory(picture).unwrap().width() > 1
}

fn colour(picture: &[u8]) -> Vec<f32> {
    let picture = image::load_from_memory(picture).unwrap().to_rgb8();
    picture.get_pixel(0, 0).0.map(f32::from).to_vec()
}

fn picture_of(colour: [u8; 3]) -> Vec<u8> {
    let mut file = std::io::Cursor::new(Vec::new());
    let pixel = image::RgbImage::from_pixel(1, 1, image::Rgb(colour));
    pixel.write_to(&mut file, image::ImageFormat::Png).unwrap();
    file.into_inner()
}

fn store() -> (tempfile::TempDir, Store) {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    (folder, store)
}

fn named(name: &str, role: Role) -> Principal {
    Principal {
        name: name.to_owned(),
        role,
        ..Principal::anonymous()
    }
}

impl Bed {
    async fn add(&self, name: &str, file: &[u8], collection: Option<&str>, by: &Principal) -> Document {
        let new = NewDocument {
            name: name.to_owned(),
            media_type: None,
            encoding: None,
            path: None,
            collection: collection.map_or_else(CollectionName::default, |name| name.parse().unwrap()),
            file: Bytes::copy_from_slice(file),
            mode: UploadMode::Add,
        };
        let added = self.documents.writer().add(new, by).await.unwrap();
        let read = self
            .documents
            .ready(&[added.id], by, Deadline::within(PATIENCE))
            .await;
        read.unwrap().remove(0)
    }

    async fn share(
        &self,
        name: &CollectionName,
        shared: bool,
        by: &Principal,
    ) -> Result<Collection, DocumentError> {
        let patch = CollectionPatch {
            shared: Some(shared),
            ..CollectionPatch::default()
        };
        self.documents.change_collection_rights(name, &patch, by).await
    }

    /// The answer of one document, as the tool `search_documents` gives it.
    async fn ask(&self, id: DocumentId, question: &str, by: &Principal) -> String {
        let search = SearchRequest {
            text: question.to_owned(),
            documents: vec![id],
            ..SearchRequest::default()
        };
        let found = self.documents.searcher().search(&search, by).await.unwrap();
        quoting::answer(&found.passages, found.quoted.as_ref()).0
    }

    async fn find(&self, text: &str, by: &Principal) -> Vec<(String, Option<u32>, String)> {
        let search = SearchRequest {
            text: text.to_owned(),
            ..SearchRequest::default()
        };
        let found = self
            .documents
            .searcher()
            .search(&search, by)
            .await
            .unwrap()
            .passages;
        found
            .into_iter()
            .map(|found| (found.name, found.passage.page, found.passage.text))
            .collect()
    }
}

fn blobs_in(folder: &std::path::Path) -> usize {
    let folders = std::fs::read_dir(folder.join("blobs")).unwrap().flatten();
    let files = folders.filter_map(|folder| std::fs::read_dir(folder.path()).ok());
    files.map(|files| files.flatten().count()).sum()
}

#[tokio::test(flavor = "multi_thread")]
async fn document_survives_a_restart_and_leaves_nothing_when_removed() {
    let (folder, store) = store();
    let ada = named("ada", Role::User);
    let bed_before = bed(&store).await;
    let contract = bed_before.add("dir/contract.pdf", CONTRACT, None, &ada).await;
    assert_eq!(
        (contract.status, contract.pages),
        (DocumentStatus::Ready, Some(2))
    );
    assert_eq!(
        (contract.name.as_str(), contract.media_type.as_str()),
        ("contract.pdf", "application/pdf")
    );
    let same = bed_before.add("again.pdf", CONTRACT, None, &ada).await;
    assert_eq!(same.id, contract.id, "the same file is the same document");
    bed_before.root.shutdown().await;

    let bed = bed(&store).await;
    let read = bed
        .documents
        .ready(&[contract.id], &ada, Deadline::within(PATIENCE))
        .await;
    assert_eq!(read.unwrap(), std::slice::from_ref(&contract));
    let found = bed
        .find("how much notice is needed to end the agreement?", &ada)
        .await;
    assert_eq!((found[0].0.as_str(), found[0].1), ("contract.pdf", Some(2)));
    assert!(found[0].2.contains("ninety"), "{found:?}");
    let passages = bed
        .documents
        .searcher()
        .passages(contract.id, None, &ada)
        .await
        .unwrap();
    assert_eq!(passages.len(), contract.passages as usize);
    let (_, file) = bed.documents.file(contract.id, &ada).await.unwrap();
    assert_eq!(file, CONTRACT);

    bed.documents.remove(contract.id, &ada).await.unwrap();
    assert!(bed.find("notice", &ada).await.is_empty());
    eventually(PATIENCE, || blobs_in(folder.path()) == 0)
        .await
        .unwrap();
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reranking_model_is_loaded_at_start_only_with_documents() {
    let (_folder, store) = store();
    let models = tempfile::tempdir().unwrap();
    let model = models.path().join(RERANKER.folder);
    std::fs::create_dir(&model).unwrap();
    std::fs::write(models.path().join("libonnxruntime.so"), b"").unwrap();
    for name in RERANKER.files {
        std::fs::write(model.join(name), b"").unwrap();
    }
    let reranker = || Reranker::new(&ModelPool::new(vec![models.path().to_path_buf()]));

    let without = reranker();
    let bed = bed_with(&store, without.clone()).await;
    bed.documents.shared.load_reranker().await;
    assert!(!without.is_awake());
    let ada = named("ada", Role::User);
    bed.add("pier.txt", b"The pier is new.", None, &ada).await;
    bed.root.shutdown().await;

    let with = reranker();
    let bed = bed_with(&store, with.clone()).await;
    eventually(PATIENCE, || with.is_awake()).await.unwrap();
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn principals_see_their_own_and_shared_documents() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let ada = named("ada", Role::User);
    let bob = named("bob", Role::User);
    let admin = named("eve", Role::Admin);
    let own = bed.add("diary.txt", b"The harbour was quiet.", None, &ada).await;
    let team = bed
        .add(
            "plan.md",
            b"# Plan\n\nThe harbour is dredged in May.",
            Some("team"),
            &ada,
        )
        .await;
    let name: CollectionName = "team".parse().unwrap();
    for other in [&bob, &admin] {
        assert_eq!(bed.find("harbour", other).await, []);
        assert_eq!(bed.documents.list(None, other), []);
        assert_eq!(bed.documents.list_collections(other), []);
        let hidden = bed.documents.get(own.id, other).await.unwrap_err();
        assert_eq!(hidden.code(), Code::DocumentNotFound);
        let refused = bed.share(&name, true, other).await.unwrap_err();
        assert_eq!(refused.code(), Code::DocumentNotFound);
    }
    assert!(bed.share(&name, true, &ada).await.unwrap().shared);
    assert_eq!(bed.find("harbour", &bob).await.len(), 1);
    assert_eq!(bed.find("harbour", &admin).await.len(), 1);
    let unshared = bed.share(&name, false, &admin).await.unwrap();
    assert_eq!((unshared.shared, unshared.documents), (false, 1));
    assert_eq!(bed.find("harbour", &admin).await, []);
    bed.share(&name, true, &ada).await.unwrap();
    let refused = bed.documents.remove(team.id, &bob).await.unwrap_err();
    assert_eq!(refused.code(), Code::Forbidden);
    let foreign = NewDocument {
        name: "mine.txt".to_owned(),
        media_type: None,
        encoding: None,
        path: None,
        collection: name,
        file: Bytes::from_static(b"x"),
        mode: UploadMode::Add,
    };
    assert_eq!(
        bed.documents
            .writer()
            .add(foreign, &bob)
            .await
            .unwrap_err()
            .code(),
        Code::Forbidden
    );
    // The same file of another principal is another document with the same blobs.
    let copy = bed.add("copy.txt", b"The harbour was quiet.", None, &bob).await;
    assert!(copy.id != own.id && copy.status == DocumentStatus::Ready);
    bed.documents.remove(own.id, &ada).await.unwrap();
    assert_eq!(
        bed.documents
            .searcher()
            .passages(copy.id, None, &bob)
            .await
            .unwrap()
            .len(),
        1
    );
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn attachment_is_found_by_its_id_and_expires_after_a_day() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let ada = named("ada", Role::User);
    let give = async |mode| {
        let new = NewDocument {
            name: "menu.txt".to_owned(),
            media_type: None,
            encoding: None,
            path: None,
            collection: CollectionName::default(),
            file: Bytes::from_static(b"Soup of the day: leek."),
            mode,
        };
        bed.documents.writer().add(new, &ada).await.unwrap().id
    };
    let id = give(UploadMode::AttachBriefly).await;
    let read = bed.documents.ready(&[id], &ada, Deadline::within(PATIENCE)).await;
    read.unwrap();
    assert_eq!(bed.documents.list(None, &ada), []);
    assert_eq!(bed.find("soup", &ada).await, []);
    let named = SearchRequest {
        text: "soup".to_owned(),
        documents: vec![id],
        ..SearchRequest::default()
    };
    let found = bed.documents.searcher().search(&named, &ada).await.unwrap();
    assert_eq!(found.passages.len(), 1);

    let in_hours = |hours| (clock::precise() + Duration::from_hours(hours)).into();
    remove_passed(&bed.documents.shared, in_hours(23)).await;
    assert_eq!(give(UploadMode::AttachBriefly).await, id, "it is still there");
    remove_passed(&bed.documents.shared, in_hours(25)).await;
    let is_gone = || bed.documents.view().documents.is_empty();
    eventually(PATIENCE, is_gone).await.unwrap();

    let id = give(UploadMode::AttachBriefly).await;
    assert_eq!(give(UploadMode::Add).await, id, "who gives it to keep keeps it");
    remove_passed(&bed.documents.shared, in_hours(25)).await;
    assert_eq!(bed.documents.list(None, &ada).len(), 1);
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn scans_use_text_recognition_and_unreadable_files_give_reasons() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let ada = named("ada", Role::User);
    bed.add("scan.pdf", SCAN, None, &ada).await;
    assert_eq!(bed.find("when does the keeper retire", &ada).await[0].1, Some(1));
    let locked = bed
        .add(
            "locked.pdf",
            include_bytes!("../../reading/samples/locked.pdf"),
            None,
            &ada,
        )
        .await;
    let problem = locked.problem.unwrap();
    assert_eq!((locked.status, problem.status), (DocumentStatus::Failed, 422));
    assert!(problem.detail.contains("password"), "{problem:?}");
    let empty = bed.add("empty.md", b"# \n\n---\n", None, &ada).await;
    assert_eq!(empty.status, DocumentStatus::Failed);
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn similar_pictures_are_found_among_visible_documents() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let [ada, bob] = ["ada", "bob"].map(|name| named(name, Role::User));
    let rose = bed.add("rose.png", &picture_of([250, 10, 10]), None, &ada).await;
    assert_eq!((rose.status, rose.passages), (DocumentStatus::Ready, 0));
    for (name, colour, owner) in [
        ("brick.png", [200, 40, 20], &ada),
        ("cherry.png", [240, 10, 20], &ada),
        ("sea.png", [10, 10, 250], &ada),
        ("bobs.png", [250, 10, 12], &bob),
    ] {
        bed.add(name, &picture_of(colour), None, owner).await;
    }
    let note = bed.add("note.md", b"Red as a rose.", None, &ada).await;
    let similar = bed.documents.searcher().similar(rose.id, &ada).await.unwrap();
    let names: Vec<&str> = similar.iter().map(|found| found.document.name.as_str()).collect();
    assert_eq!(names, ["cherry.png", "brick.png"]);
    assert!(similar[0].likeness > similar[1].likeness && similar[0].likeness <= 1.0);
    let refused = bed.documents.searcher().similar(note.id, &ada).await.unwrap_err();
    assert_eq!(refused.code(), Code::DocumentUnreadable, "{refused}");
    assert_eq!(
        refused.to_string(),
        "\"note.md\" is not an image; only images can be compared"
    );
    let unseen = bed.documents.searcher().similar(rose.id, &bob).await.unwrap_err();
    assert_eq!(unseen.code(), Code::DocumentNotFound);
    bed.root.shutdown().await;
}
