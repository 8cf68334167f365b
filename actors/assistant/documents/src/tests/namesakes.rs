//! Documents of one name that an earlier release has stored.

use troupe_protocol::cluster::ClusterFormat;

use super::*;
use crate::handle::namesakes::SameNameDocuments;

async fn upload(bed: &Bed, text: &'static str, mode: UploadMode) -> Result<Document, DocumentError> {
    let new = NewDocument {
        name: "terms.txt".to_owned(),
        media_type: None,
        encoding: None,
        path: None,
        collection: CollectionName::default(),
        file: Bytes::from_static(text.as_bytes()),
        mode,
    };
    bed.documents.writer().add(new, &named("ada", Role::User)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replacement_makes_all_of_them_earlier_versions() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let ada = named("ada", Role::User);
    let mut earlier = Vec::new();
    for text in ["Four weeks.", "Six weeks."] {
        let id = upload(&bed, text, UploadMode::Attach).await.unwrap().id;
        let trees = &bed.documents.shared.tools.trees;
        trees
            .change(id, |record| record.is_attachment = false)
            .await
            .unwrap();
        earlier.push(id);
    }
    let refused = upload(&bed, "Nine weeks.", UploadMode::Add).await.unwrap_err();
    assert_eq!(refused.code(), Code::DocumentExists);
    let repeated = upload(&bed, "Four weeks.", UploadMode::Add).await.unwrap();
    assert_eq!(repeated.id, earlier[0]);

    let new = upload(&bed, "Six weeks.", UploadMode::Replace).await.unwrap();
    assert_eq!((new.version, new.path), (3, None));
    assert_eq!(bed.documents.list(None, &ada).len(), 1);
    for id in &earlier {
        assert_eq!(
            bed.documents.get(*id, &ada).await.unwrap().replaced_by,
            Some(new.id)
        );
    }
    bed.documents.remove(new.id, &ada).await.unwrap();
    assert!(!bed.documents.has_any());
    bed.root.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_of_format_6_get_no_version_without_a_path() {
    let (_folder, store) = store();
    let bed = bed(&store).await;
    let id = upload(&bed, "Four weeks.", UploadMode::Add).await.unwrap().id;
    let mut new = bed.documents.view().documents[&id].record.clone();
    new.file = BlobId::of(b"Six weeks.");
    let ada = named("ada", Role::User);
    let known = SameNameDocuments::find(&bed.documents, "terms.txt", &new.collection, &ada).await;
    let refused = known.unwrap().replace_with(&mut new, true, ClusterFormat::V6);
    assert_eq!(refused.unwrap_err(), DocumentError::NoVersionsYet(id));
    let none = SameNameDocuments::default();
    none.replace_with(&mut new, false, ClusterFormat::V6).unwrap();
    assert_eq!(new.version, None);
    bed.root.shutdown().await;
}
