//! The private home folders of a sandboxed server, which belong to the cluster.
//!
//! The holder packs them into one archive whenever they have changed, between two calls, and the second node fetches that. The time
//! between two copies grows with their size. A node that takes the server over gets a last archive from the holder, or else goes on
//! from the latest copy, with a warning.
//!
//! # Layout
//! - `archive`: a folder as one file; `folders`: where a node keeps folders and archives
//! - `acquire`: how a node becomes the holder; `copy`: what the holder does; `transfer`: archives between nodes
//! - `backup`: homes in backups; `expiry`: the end of what removals have set aside; `erase`: the homes of an erased user

mod acquire;
mod archive;
mod backup;
mod copy;
mod erase;
pub(crate) mod expiry;
mod folders;
mod transfer;

use std::io;

pub use backup::{SavedHome, SavedHomes};

/// Runs work on files outside the async threads.
async fn in_background<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    tokio::task::spawn_blocking(work).await?
}
