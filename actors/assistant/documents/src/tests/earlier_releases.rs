//! Documents that an earlier release stored.

use base64::prelude::{BASE64_STANDARD, Engine};

use super::*;
use crate::index::IndexSegment;
use crate::index::{PassageText, indexed};
use crate::passages::DocumentText;
use crate::record::DerivedFiles;
use troupe_protocol::error::{Code, Problem};
use troupe_reading::Kind;

/// Stores a file with the text that an earlier release made of it, or failed to make.
async fn store_earlier(store: &Store, name: &str, file: &[u8], text: Option<&str>) -> DocumentId {
    store_decoded(store, name, file, text, None).await
}

/// As [`store_earlier`], with the encoding that the release has stored.
async fn store_decoded(
    store: &Store,
    name: &str,
    file: &[u8],
    text: Option<&str>,
    encoding: Option<&str>,
) -> DocumentId {
    let bed = bed(store).await;
    let added = bed.add(name, file, None, &named("ada", Role::User)).await;
    let record = bed.documents.view().documents[&added.id].record.clone();
    bed.root.shutdown().await;
    let tools = &bed.documents.shared.tools;
    let stage = match text {
        None => ProcessingStage::Failed {
            problem: Problem::new(Code::DocumentUnreadable, "the file is damaged"),
            text_version: 0,
        },
        Some(text) => {
            let text = DocumentText {
                text: text.to_owned(),
                pages: Vec::new(),
            };
            let (segment, _) = indexed(&text, Kind::Text);
            ProcessingStage::Ready(DerivedFiles {
                text: tools.files.keep(text.text.into()).await.unwrap(),
                segment: tools.files.keep(segment.to_bytes().into()).await.unwrap(),
                text_version: 3,
                encoding: encoding.map(str::to_owned),
                ..record.derived().unwrap().clone()
            })
        }
    };
    assert!(tools.trees.advance(&record, stage).await.unwrap());
    added.id
}

/// The document and its text, once it has been read again.
async fn read_again(bed: Bed, id: DocumentId) -> (Document, String) {
    let is_read_again = || {
        let view = bed.documents.view();
        view.documents
            .get(&id)
            .is_some_and(|entry| entry.derived().is_some() && !entry.record.is_outdated())
    };
    eventually(PATIENCE, is_read_again).await.unwrap();
    let ada = named("ada", Role::User);
    let deadline = Deadline::within(PATIENCE);
    let read = bed.documents.read(
        id,
        ExcerptStart::Offset(0),
        ExcerptLength::Chars(10_000),
        &ada,
        deadline,
    );
    let text = read.await.unwrap().excerpt.text;
    let document = bed.documents.get(id, &ada).await.unwrap();
    bed.root.shutdown().await;
    (document, text)
}

#[tokio::test(flavor = "multi_thread")]
async fn stored_documents_are_read_again() {
    let sheet = b"Port,Fee\nKiel,12.50\nRiga,9.25\n";
    for (name, file, earlier, wanted) in [
        ("fees.csv", &sheet[..], Some("Port,Fee"), "| Riga | 9.25 |"),
        (
            "contract.pdf",
            CONTRACT,
            Some("4,20 euros a month"),
            "4,200 euros a month",
        ),
        ("contract.pdf", CONTRACT, None, "4,200 euros a month"),
    ] {
        let (_folder, store) = store();
        let id = store_earlier(&store, name, file, earlier).await;
        let (document, text) = read_again(bed(&store).await, id).await;
        assert!(text.contains(wanted), "{text}");
        assert_eq!(document.notes, [""; 0]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_guess_changes_no_stored_letters() {
    let (file, earlier) = (
        b"Die Geb\x81hr betr\x84gt 12 Euro.",
        "Die Gebühr beträgt 12 Euro.",
    );
    for (encoding, note) in [
        (Some("IBM850"), "Read as IBM850."),
        (None, "add the file with its encoding"),
    ] {
        let (_folder, store) = store();
        let id = store_decoded(&store, "fee.txt", file, Some(earlier), encoding).await;
        let (document, text) = read_again(bed(&store).await, id).await;
        assert_eq!(text, earlier);
        assert!(document.notes[0].contains(note), "{document:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn text_of_pictures_stays_on_a_node_that_cannot_read_them() {
    let (_folder, store) = store();
    let letter = format!(
        "From: ada@example.com\r\nSubject: A scan\r\nContent-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\n\r\nHere it is.\r\n\
         --x\r\nContent-Type: application/pdf; name=scan.pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n{}\r\n--x--\r\n",
        BASE64_STANDARD.encode(SCAN)
    );
    let earlier = "The lighthouse keeper retires in October.";
    let id = store_earlier(&store, "letter.eml", letter.as_bytes(), Some(earlier)).await;
    let refusal = || troupe_multimodal::vision::VisionError::Unreadable("no model".to_owned());
    let blind: ReadPicture = Arc::new(move |_| Box::pin(async move { Err(refusal()) }));
    let (document, text) = read_again(
        bed_of(&store, Reranker::new(&ModelPool::new(Vec::new())), blind).await,
        id,
    )
    .await;
    assert_eq!(text, earlier);
    assert!(document.notes[0].contains("no model"), "{document:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_text_with_decomposed_letters_is_indexed_again() {
    let (_folder, store) = store();
    let ada = named("ada", Role::User);
    let text = "Die Ku\u{308}ndigungsfrist ist kurz.";
    let earlier = bed(&store).await;
    let added = earlier.add("vertrag.txt", text.as_bytes(), None, &ada).await;
    let view = earlier.documents.view();
    let entry = earlier
        .documents
        .with_index(&view.documents[&added.id])
        .await
        .unwrap();
    earlier.root.shutdown().await;
    let place = entry.segment.as_ref().unwrap().place(0).unwrap();
    let split_at_mark = PassageText {
        text: text.replace('\u{308}', " "),
    };
    let segment = IndexSegment::build(0, &[place], &[split_at_mark]);
    let tools = &earlier.documents.shared.tools;
    let stage = ProcessingStage::Ready(DerivedFiles {
        segment: tools.files.keep(segment.to_bytes().into()).await.unwrap(),
        terms_version: 0,
        has_tables: None,
        ..entry.record.derived().unwrap().clone()
    });
    assert!(tools.trees.advance(&entry.record, stage).await.unwrap());

    let bed = bed(&store).await;
    let is_indexed_again = || {
        let view = bed.documents.view();
        let entry = &view.documents[&added.id];
        !entry.record.has_outdated_terms() && entry.derived().unwrap().has_tables == Some(false)
    };
    eventually(PATIENCE, is_indexed_again).await.unwrap();
    for word in [
        "K\u{fc}ndigungsfrist",
        "Ku\u{308}ndigungsfrist",
        "Kuendigungsfrist",
    ] {
        assert_eq!(bed.find(word, &ada).await.len(), 1, "{word}");
    }
    bed.root.shutdown().await;
}
