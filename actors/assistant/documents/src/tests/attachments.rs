//! Attached documents, as a language model gets them.

use super::*;
use crate::attachments::{AttachmentContent, AttachmentReader};
use crate::record::ChangedRecord;
use troupe_reading::sql::query::RowLimit;

impl Bed {
    async fn present(&self, document: &Document, bytes_max: usize, to: &Principal) -> AttachmentContent {
        let attachment = troupe_protocol::document::Attachment {
            id: document.id,
            name: document.name.clone(),
            media_type: document.media_type.clone(),
        };
        let deadline = Deadline::within(PATIENCE);
        self.documents.present(&attachment, bytes_max, to, deadline).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn texts_sheets_and_pictures_are_presented_to_their_readers_only() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let ada = named("ada", Role::User);
    let note = bed.add("note.txt", "Grüße aus Köln".as_bytes(), None, &ada).await;
    let whole = format!(
        "File note.txt (in calls, use its document ID {})\n\nGrüße aus Köln",
        note.id
    );
    assert_eq!(bed.present(&note, 100, &ada).await.text, whole);
    let beginning = bed.present(&note, 5, &ada).await.text;
    assert!(
        beginning.ends_with("call read_document with offset 3.]\nGrü"),
        "{beginning}"
    );
    let foreign = bed.present(&note, 100, &named("eve", Role::Admin)).await.text;
    assert!(
        foreign.contains("not available") && !foreign.contains("Köln"),
        "{foreign}"
    );

    let file = "Port;Fee\nKiel;12,50 €\nRiga;9,25 €\nOslo;1,00 €\nBergen;2,00 €\n";
    let fees = bed.add("Port Fees.csv", file.as_bytes(), None, &ada).await;
    let sheet = bed.present(&fees, 1_000, &ada).await.text;
    for part in [
        "\"port_fees_",
        "4 rows",
        "\"Fee\" REAL (in €)",
        "| 1 | Kiel | 12.5 |",
        "query_tables",
    ] {
        assert!(sheet.contains(part), "{part} is missing in {sheet}");
    }
    assert!(!sheet.contains("Bergen"), "{sheet}");

    let mut file = std::io::Cursor::new(Vec::new());
    let pixels = image::RgbImage::new(2, 2);
    pixels.write_to(&mut file, image::ImageFormat::Png).unwrap();
    let scan = bed.add("scan.png", file.get_ref(), None, &ada).await;
    let picture = bed.present(&scan, 1_000, &ada).await;
    assert_eq!(picture.picture.unwrap().media_type, "image/png");
    assert!(
        picture.text.contains("keeper retires in October"),
        "{}",
        picture.text
    );
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sheet_is_queried_while_its_vectors_are_computed() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let ada = named("ada", Role::User);
    let fees = bed
        .add("fees.csv", b"Port,Fee\nKiel,12.50\nRiga,9.25\n", None, &ada)
        .await;
    bed.root.shutdown().await;
    let mut view = DocumentsView::clone(&bed.documents.view());
    let mut record = view.documents[&fees.id].record.clone();
    let text = record.derived().unwrap().text.clone();
    record.stage = ProcessingStage::Indexing {
        progress: 0.0,
        text: Some(text.clone()),
    };
    view.take(ChangedRecord::Document(Some(fees.id), Some(record)));
    assert!(view.blobs().contains(&text));
    bed.documents.shared.publish(view);

    let deadline = Deadline::within(PATIENCE);
    let summed = bed
        .documents
        .tables()
        .query(
            "SELECT sum(Fee) FROM fees",
            &[],
            Vec::new(),
            RowLimit::FOR_READING,
            &ada,
            deadline,
        )
        .await;
    assert_eq!(summed.unwrap().0.rows, [[json!(21.75)]]);
}
