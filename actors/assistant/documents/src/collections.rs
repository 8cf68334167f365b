//! The rights and the removal of collections, and what the erasure of a person leaves of them.

use std::collections::{BTreeSet, HashSet};

use troupe_protocol::access::Principal;
use troupe_protocol::document::{Collection, CollectionName, CollectionPatch};
use troupe_runtime::Deadline;
use troupe_runtime::clock;

use super::error::DocumentError;
use super::handle::{DocumentsHandle, PROPAGATION_TIMEOUT};
use super::record::{CollectionRecord, DocumentRecord, SyncRecord, Uploader};

impl DocumentsHandle {
    /// Creates an empty, private collection of the principal.
    ///
    /// # Errors
    /// When it exists, the principal has too many, or the write fails.
    pub async fn create_collection(
        &self,
        name: &CollectionName,
        principal: &Principal,
    ) -> Result<(), DocumentError> {
        if name.is_personal() {
            return Err(DocumentError::CollectionExists(name.clone()));
        }
        let new = self.new_collection(name, principal)?;
        self.shared.tools.trees.add_collection(&new).await?;
        Ok(self.shared.refresh_view()?)
    }

    pub(crate) fn new_collection(
        &self,
        name: &CollectionName,
        principal: &Principal,
    ) -> Result<CollectionRecord, DocumentError> {
        // Uploads could make no more collections than documents either.
        let quota = self.shared.capacity.documents_per_user_max;
        let view = self.view();
        let collections = view.collections.values();
        let own = collections.filter(|known| principal.has_identity(known.owner.identity()));
        if own.count() >= quota {
            return Err(DocumentError::CountQuota(quota));
        }
        Ok(CollectionRecord::private(name.clone(), Uploader::of(principal)))
    }

    /// The collections that the principal may search or manages, by name.
    pub fn list_collections(&self, principal: &Principal) -> Vec<Collection> {
        let view = self.view();
        let mut collections = view.visible_collections(principal);
        for collection in &mut collections {
            // The status names unreadable records by itself.
            collection.sync = self
                .syncs()
                .state(&view.collections[&collection.name], principal)
                .unwrap_or_default();
        }
        collections
    }

    /// Whether the principal knows of this collection, and it has no documents.
    pub fn is_collection_empty(&self, name: &CollectionName, principal: &Principal) -> bool {
        let known = self.list_collections(principal);
        known
            .iter()
            .any(|known| known.name == *name && known.documents == 0)
    }

    /// Changes the readers and writers of a collection.
    ///
    /// # Errors
    /// When the principal cannot see the collection or does not manage it, or the change is refused.
    pub async fn change_collection_rights(
        &self,
        name: &CollectionName,
        patch: &CollectionPatch,
        principal: &Principal,
    ) -> Result<Collection, DocumentError> {
        if name.is_personal() {
            return Err(DocumentError::NotToBeShared);
        }
        let change = |known: &mut CollectionRecord| -> Result<(), DocumentError> {
            self.check_manager(known, principal)?;
            if patch.take_over && !known.owner.is(principal) {
                if !known.lacks_owner(&self.view().policy.load()) {
                    return Err(DocumentError::HasOwner(name.clone()));
                }
                known.owner = Uploader::of(principal);
                known.is_orphaned = false;
                known.taken_over_at = Some(clock::now());
            }
            known.apply(patch, &self.view().policy.load())?;
            Ok(())
        };
        self.catch_up().await;
        let changed = self.shared.tools.trees.change_collection(name, change).await?;
        self.shared.refresh_view()?;
        // Not looked up in the view: an administrator no longer sees another owner's collection once it is private.
        let view = self.view();
        let policy = view.policy.load_full();
        Ok(Collection {
            sync: self.syncs().state(&changed, principal)?,
            ..changed.shown(view.count_in(name), principal, &policy)
        })
    }

    /// Removes a collection, and its documents with all their versions, in one write.
    ///
    /// # Errors
    /// When the principal cannot see the collection or does not manage it, or it has documents that are to stay.
    pub async fn remove_collection(
        &self,
        name: &CollectionName,
        with_documents: bool,
        principal: &Principal,
    ) -> Result<(), DocumentError> {
        if name.is_personal() {
            return Err(DocumentError::NotToBeRemoved);
        }
        let check = |known: &CollectionRecord| -> Result<(), DocumentError> {
            self.check_manager(known, principal)?;
            if with_documents || self.view().count_in(name) == 0 {
                Ok(())
            } else {
                Err(DocumentError::NotEmpty(name.clone()))
            }
        };
        self.catch_up().await;
        self.close_and_remove(name, with_documents, check).await?;
        self.shared.refresh_view()?;
        Ok(())
    }

    async fn close_and_remove(
        &self,
        name: &CollectionName,
        with_documents: bool,
        check: impl Fn(&CollectionRecord) -> Result<(), DocumentError>,
    ) -> Result<(), DocumentError> {
        let trees = &self.shared.tools.trees;
        let close = |known: &mut CollectionRecord| -> Result<(), DocumentError> {
            known.is_closed = true;
            check(known)
        };
        let closed = trees.change_collection(name, close).await?;
        // This node now has every document that the collection will ever get.
        let (mut documents, _) = trees.read()?;
        documents.retain(|document| document.collection == *name);
        if with_documents || documents.is_empty() {
            return Ok(trees.remove_collection(&closed, &documents).await?);
        }
        let open = |known: &mut CollectionRecord| -> Result<(), DocumentError> {
            known.is_closed = false;
            Ok(())
        };
        trees.change_collection(name, open).await?;
        Err(DocumentError::NotEmpty(name.clone()))
    }

    /// Erases the documents of a removed user. Present versions in collections that other people own or read stay under the
    /// pseudonym, and administrators manage such collections of the user. Returns the number of removed documents, and the
    /// collections that stay.
    ///
    /// # Errors
    /// When a write fails. The erasure can be repeated.
    pub async fn erase_documents(
        &self,
        identities: &[String],
        pseudonym: &str,
    ) -> Result<(usize, Vec<String>), DocumentError> {
        let trees = &self.shared.tools.trees;
        let policy = self.view().policy.load_full();
        let is_erased = |giver: &Uploader| identities.iter().any(|identity| identity == giver.identity());
        let forget = |known: &mut CollectionRecord| -> Result<(), DocumentError> {
            known.renew_rights(&policy);
            if is_erased(&known.owner) {
                pseudonym.clone_into(&mut known.owner.name);
                known.is_orphaned = true;
            }
            Ok(())
        };
        trees.erase_personal_sources(identities).await?;
        let (documents, collections) = trees.read()?;
        let mut of_others = HashSet::new();
        let mut private = Vec::new();
        let mut kept = BTreeSet::new();
        for known in collections {
            if let Some(sync) = trees.sync(&known.name)?
                && sync.reporters().any(|reporter| identities.contains(reporter))
            {
                trees
                    .change_sync(&known.name, SyncRecord::forget_reporters)
                    .await?;
            }
            let mut changed = known.clone();
            forget(&mut changed)?;
            if changed != known {
                trees.change_collection(&known.name, forget).await?;
            }
            if is_erased(&known.owner) {
                if changed.is_private() {
                    private.push(known.name);
                    continue;
                }
                kept.insert(known.name.to_string());
            }
            of_others.insert(known.name);
        }
        let mut removed = 0;
        for document in &documents {
            if !is_erased(&document.giver) {
                continue;
            }
            if let Some(version) = document.version.as_ref()
                && !document.is_present()
            {
                // No list shows it to an administrator, and the present version may be another person's.
                trees.remove_replaced(document.id, version).await?;
            } else if of_others.contains(&document.collection) {
                let rename = |record: &mut DocumentRecord| pseudonym.clone_into(&mut record.giver.name);
                trees.change(document.id, rename).await?;
                kept.insert(document.collection.to_string());
            } else {
                trees.remove(document, false).await?;
                removed += 1;
            }
        }
        for name in private {
            match self
                .close_and_remove(&name, false, |_: &CollectionRecord| Ok(()))
                .await
            {
                // Other people have added these documents.
                Err(DocumentError::NotEmpty(_)) => {
                    kept.insert(name.to_string());
                }
                outcome => outcome?,
            }
        }
        self.shared.refresh_view()?;
        Ok((removed, kept.into_iter().collect()))
    }

    fn check_manager(&self, known: &CollectionRecord, principal: &Principal) -> Result<(), DocumentError> {
        let policy = self.view().policy.load_full();
        if !known.shows_to(principal, &policy) {
            return Err(DocumentError::NoCollection(known.name.to_string()));
        }
        if known.is_managed_by(principal, &policy) {
            Ok(())
        } else {
            Err(DocumentError::NotManaged(known.name.clone()))
        }
    }

    /// Waits for a collection that another node has just created or changed.
    pub(crate) async fn catch_up(&self) {
        // Without a majority, the write that follows gives the reason.
        let _ = self
            .shared
            .tools
            .trees
            .linearize(Deadline::within(PROPAGATION_TIMEOUT))
            .await;
    }
}
