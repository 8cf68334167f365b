//! Pictures of screens: one blob for each principal. A new picture replaces the previous one.
//!
//! State: local. Pictures without a context are removed at the start of the node.

use std::collections::HashSet;

use bytes::{Bytes, BytesMut};
use troupe_protocol::screen::ScreenFrame;
use troupe_store::{BlobId, Store, StoreError, TypedTree};

use super::observation::Picture;

const FRAMES_TREE: &str = "glazyr.frames";
const SCHEMA_VERSION: u16 = 1;
/// Random bytes after the end of a picture, which readers of pictures pass over: so no other file has the same blob, and it
/// can be removed.
const OWN_BYTES: usize = 16;

/// The pictures of this node.
#[derive(Clone)]
pub struct Frames {
    store: Store,
    kept: TypedTree<BlobId>,
}

impl Frames {
    /// Those of this store.
    ///
    /// # Errors
    /// When it cannot be opened.
    pub fn open(store: &Store) -> Result<Self, StoreError> {
        Ok(Self {
            store: store.clone(),
            kept: store.tree(FRAMES_TREE, SCHEMA_VERSION)?,
        })
    }

    /// The blobs that hold the pictures of a store.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn blobs_of(store: &Store) -> Result<HashSet<BlobId>, StoreError> {
        let kept = Self::open(store)?.kept;
        kept.scan_prefix("").map(|entry| Ok(entry?.1)).collect()
    }

    /// Keeps a picture under this key, instead of the one before.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn keep(&self, key: &str, picture: &Picture) -> Result<ScreenFrame, StoreError> {
        let mut bytes = BytesMut::with_capacity(picture.bytes.len() + OWN_BYTES);
        bytes.extend_from_slice(&picture.bytes);
        bytes.extend_from_slice(&fastrand::u128(..).to_le_bytes());
        let before = self.kept.get(key)?;
        let blob = self.store.blobs().put(bytes.freeze()).await?;
        self.kept.put(key, &blob).await?;
        if let Some(before) = before {
            self.store.blobs().remove(&before).await?;
        }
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
        let bytes = self.store.blobs().get(&blob).await?;
        Ok(bytes.map(|bytes| bytes.slice(..bytes.len().min(frame.bytes as usize))))
    }

    /// Forgets the picture under this key.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn forget(&self, key: &str) -> Result<(), StoreError> {
        let Some(blob) = self.kept.get(key)? else {
            return Ok(());
        };
        self.store.blobs().remove(&blob).await?;
        self.kept.remove(key).await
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
