//! The documents whose address an upload has. Only one of them may answer, and none is replaced by a slip.

use troupe_protocol::access::Principal;
use troupe_protocol::cluster::ClusterFormat;
use troupe_protocol::document::CollectionName;
use troupe_runtime::Deadline;
use troupe_store::BlobId;
use troupe_store::replicated::WRITE_TIMEOUT;
use unicode_normalization::UnicodeNormalization;

use super::DocumentsHandle;
use crate::error::DocumentError;
use crate::record::{DocumentRecord, PathVersion, VersionReplacement};

/// The documents that answer under one name or path of a collection. Attachments are not among them.
#[derive(Default)]
pub(crate) struct SameNameDocuments {
    /// The key of the record that lists the versions. A name and an equal path have the same one.
    key: String,
    /// The present version first, then the documents without versions, latest first.
    documents: Vec<DocumentRecord>,
}

impl SameNameDocuments {
    /// `title`: the path, or else the name.
    pub async fn find(
        handle: &DocumentsHandle,
        title: &str,
        collection: &CollectionName,
        principal: &Principal,
    ) -> Result<Self, DocumentError> {
        let title: String = title.nfc().collect();
        let trees = &handle.shared.tools.trees;
        // A node that lags would take a replaced version for the present one.
        trees.linearize(Deadline::within(WRITE_TIMEOUT)).await?;
        handle.shared.refresh_view()?;
        let mut found = Self::default();
        for place in places(collection, principal) {
            found.key = BlobId::of(format!("{place}\n{title}").as_bytes()).to_string();
            if let Some(present) = trees.present(&found.key)? {
                found.documents.push(present);
                break;
            }
        }
        for entry in handle.view().present().rev() {
            let known = &entry.record;
            if known.version.is_none()
                && !known.is_attachment
                && known.passing_until.is_none()
                && known.collection == *collection
                && (!collection.is_personal() || known.giver.shares_names_with(principal))
                && known.name.nfc().eq(title.chars())
            {
                found.documents.push(known.clone());
            }
        }
        Ok(found)
    }

    pub fn latest(&self) -> Option<&DocumentRecord> {
        self.documents.first()
    }

    /// The version that an upload would be. Its number is settled when it is written.
    pub fn next_version(&self, path: Option<String>) -> PathVersion {
        let number_of = |known: &DocumentRecord| known.version.as_ref().map_or(1, |version| version.number);
        PathVersion {
            path,
            key: self.key.clone(),
            number: self.latest().map_or(1, |known| number_of(known) + 1),
            replaced_by: None,
        }
    }

    /// The document that makes the upload needless. A replacement must leave only one.
    pub fn equal_to(&self, new: &DocumentRecord, is_confirmed: bool) -> Option<DocumentRecord> {
        if is_confirmed && self.documents.len() > 1 {
            return None;
        }
        self.documents
            .iter()
            .find(|known| known.is_repeated_by(new))
            .cloned()
    }

    /// Makes `new` the next version of these documents.
    ///
    /// # Errors
    /// When that needs a confirmation, or a later format of the cluster.
    pub fn replace_with(
        &self,
        new: &mut DocumentRecord,
        is_confirmed: bool,
        format: ClusterFormat,
    ) -> Result<VersionReplacement, DocumentError> {
        // A copy of a file that gives way gives way, too.
        let gives_way = |known: &DocumentRecord| {
            let mut all = self.documents.iter();
            all.any(|other| other.file == known.file && other.gives_way_to(new))
        };
        let staying = self.documents.iter().find(|known| !gives_way(known));
        if let Some(staying) = staying
            && !is_confirmed
        {
            return Err(staying.refusal_of(new));
        }
        if let Some(version) = &mut new.version
            && version.path.is_none()
        {
            version.path = self.latest().and_then(DocumentRecord::path).map(str::to_owned);
        }
        // Nodes of format 6 cannot read a version without a path.
        if new.path().is_none() && format < ClusterFormat::V7 {
            if let Some(staying) = staying {
                return Err(DocumentError::NoVersionsYet(staying.id));
            }
            new.version = None;
        }
        let unversioned = self
            .documents
            .iter()
            .rev()
            .filter(|known| known.version.is_none());
        Ok(VersionReplacement {
            is_confirmed,
            unversioned: unversioned.map(|known| known.id).collect(),
        })
    }
}

/// Where the principal's documents of a collection may be listed. New ones go to the last place.
fn places(collection: &CollectionName, principal: &Principal) -> Vec<String> {
    if !collection.is_personal() {
        return vec![collection.to_string()];
    }
    if let Some(key) = principal.confined_key() {
        return vec![format!("/{key}")];
    }
    let linked = principal
        .linked
        .iter()
        .map(|user| format!("/{}", user.identity()));
    linked.chain([format!("/{}", principal.identity())]).collect()
}
