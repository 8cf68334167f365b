//! The private home folders of a sandboxed server, and of each share of a server's people, which belong to the cluster.
//!
//! Each home is copied by itself, as a tar archive that is cut into chunks. The holder reads what has changed while the server runs,
//! and pauses the home's processes only for what has changed since then. The second node fetches the chunks that it lacks. A copy made
//! during a call can hold a half-written file, so the last one made between calls stays, too. The answer of a call that has changed a
//! home waits for such a copy. A node that takes the server over gets a last copy from the holder, or else the second node's.
//!
//! # Layout
//! - `folders`: where a node keeps homes, and names the copies that it needs
//! - `capture`: one home at one moment; `copy`, `publish`: the regular copies; `handover`: a copy for a move or a backup, and what is removed then
//! - `answers`: the copies that answers wait for; `newest`: how the second node keeps them
//! - `transfer`: a copy between nodes; `whole_archives`: the same for copies from before format 5
//! - `hooks`: what connections ask before starts and answers; `acquire`: how a node becomes the holder; `local_files`: what keeps it from that
//! - `common_files`: data outside the homes that people would share
//! - `revert`: back to the copy between calls; `snapshot`: back to before an upgrade
//! - `backup`: homes in backups; `expiry`: the end of what removals have set aside; `erase`: the homes of an erased user
//! - `gather`: the homes of a server of format 3, which were on several nodes; `divide`: those that were not with their shares
//! - `share_snapshots`: back to before an upgrade, for the shares
//! - `set_aside`: the warning about homes that nothing went on from

pub(crate) mod acquire;
pub(crate) mod answers;
pub(crate) mod backup;
mod capture;
mod common_files;
pub(crate) mod copy;
pub(crate) mod divide;
pub(crate) mod erase;
pub(crate) mod expiry;
mod folders;
mod gather;
pub(crate) mod handover;
mod hooks;
mod local_files;
pub(crate) mod newest;
pub(crate) mod publish;
pub(crate) mod revert;
pub(crate) mod set_aside;
pub(crate) mod share_snapshots;
mod snapshot;
pub(crate) mod transfer;
pub(crate) mod whole_archives;

pub use backup::{SavedHome, SavedHomes};
pub use snapshot::{CALLS_END_TIMEOUT, HomeSnapshots};
