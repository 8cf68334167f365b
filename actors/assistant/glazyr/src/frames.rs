//! Pictures of screens: one blob for each principal. A new picture replaces the previous one.
//!
//! State: local. Pictures without a context are removed at the start of the node.

use std::collections::HashSet;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use troupe_blobs::{BlobError, BlobOwner, BlobService, id_of};
use troupe_protocol::id::NodeId;
use troupe_protocol::screen::ScreenFrame;
use troupe_runtime::Deadline;
use troupe_store::life_cycle::PersonalData;
use troupe_store::{BlobId, Store, StoreError, TypedTree};

use super::observation::Picture;

const FRAMES_TREE: &str = "glazyr.frames";
const SCHEMA_VERSION: u16 = 1;
/// Random bytes after the end of a picture, which readers of pictures pass over: so no other file has the same blob, and it
/// can be removed.
const OWN_BYTES: usize = 16;

/// The pictures of this node.
pub struct FrameStore {
    pub blobs: BlobService,
    kept: TypedTree<BlobId>,
}

pub fn open_tree(store: &Store) -> Result<TypedTree<BlobId>, StoreError> {
    store.tree(FRAMES_TREE, SCHEMA_VERSION, PersonalData::ErasedByOwner)
}

impl BlobOwner for FrameStore {
    fn needed(&self) -> Result<HashSet<BlobId>, BlobError> {
        let mut needed = HashSet::new();
        for entry in self.kept.scan_prefix("") {
            needed.insert(entry?.1);
        }
        Ok(needed)
    }
}

impl FrameStore {
    /// Those of this store.
    ///
    /// # Errors
    /// When it cannot be opened.
    pub fn open(store: &Store, blobs: &BlobService) -> Result<Arc<Self>, StoreError> {
        let frames = Arc::new(Self {
            blobs: blobs.clone(),
            kept: open_tree(store)?,
        });
        blobs.register(Arc::<Self>::downgrade(&frames));
        Ok(frames)
    }

    /// Keeps a picture under this key, instead of the one before.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn keep(&self, key: &str, picture: &Picture) -> Result<ScreenFrame, StoreError> {
        let mut bytes = BytesMut::with_capacity(picture.bytes.len() + OWN_BYTES);
        bytes.extend_from_slice(&picture.bytes);
        bytes.extend_from_slice(&fastrand::u128(..).to_le_bytes());
        let content = bytes.freeze();
        let blob = id_of(&content).await;
        // Its release has the previous picture removed.
        let _pinned = self.blobs.pin(std::slice::from_ref(&blob));
        self.blobs.put(&blob, content).await?;
        self.kept.put(key, &blob).await?;
        self.blobs.recorded([&blob]);
        Ok(ScreenFrame {
            blob: blob.to_string(),
            media_type: picture.media_type.to_owned(),
            bytes: picture.bytes.len() as u64,
        })
    }

    /// The picture, if it is on this node.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn read(&self, frame: &ScreenFrame) -> Result<Option<Bytes>, StoreError> {
        let Ok(blob) = frame.blob.parse() else {
            return Ok(None);
        };
        let bytes = self.blobs.read(&blob).await?;
        Ok(bytes.map(|bytes| bytes.slice(..bytes.len().min(frame.bytes as usize))))
    }

    /// The picture from another node, if that node returns it.
    pub async fn read_at(&self, node: NodeId, frame: &ScreenFrame, deadline: Deadline) -> Option<Bytes> {
        let blob = frame.blob.parse().ok()?;
        let mut bytes = self.blobs.read_from(&blob, &[node], deadline).await.ok()?;
        bytes.truncate(frame.bytes as usize);
        Some(bytes)
    }

    /// Forgets the picture under this key. The next sweep removes its file.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn forget(&self, key: &str) -> Result<(), StoreError> {
        if self.kept.get(key)?.is_some() {
            self.kept.remove(key).await?;
            self.blobs.sweep_soon();
        }
        Ok(())
    }

    /// Removes all pictures whose keys do not pass the filter.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn keep_only(&self, stays: impl Fn(&str) -> bool + Send) -> Result<(), StoreError> {
        let keys: Result<Vec<String>, StoreError> = self.kept.keys().collect();
        for key in keys?.iter().filter(|key| !stays(key)) {
            self.forget(key).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_runtime::{ActorPath, System, SystemConfig, testkit};

    use super::*;

    #[tokio::test]
    async fn a_sweep_leaves_only_the_current_picture() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let blobs = troupe_blobs::testkit::service(&store, troupe_cluster::testkit::alone());
        let frames = FrameStore::open(&store, &blobs).unwrap();
        let system = System::new(SystemConfig::default());
        let sweeper = blobs.child(&system, ActorPath::new("node/blobs"));
        let _root = testkit::start_and_wait(&system, vec![sweeper]).await.unwrap();
        let picture = Picture {
            bytes: Bytes::from_static(b"screen"),
            media_type: "image/png",
        };
        let replaced = frames.keep("ada", &picture).await.unwrap();
        let current = frames.keep("ada", &picture).await.unwrap();
        blobs.sweep().await.unwrap();
        assert_eq!(frames.read(&replaced).await, Ok(None));
        assert_eq!(frames.read(&current).await, Ok(Some(picture.bytes)));

        frames.forget("ada").await.unwrap();
        blobs.sweep().await.unwrap();
        assert!(store.blobs().list().unwrap().is_empty());
    }
}
