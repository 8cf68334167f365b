//! What a copy of a server's homes consists of. `home` decides when one is made, and where it goes.
//!
//! # Layout
//! - `archive`: a folder as a tar archive; `chunks`: that archive in chunks, which `chunker` cuts
//! - `index`: the list of all homes in a copy; `state`: what the holder remembers between two copies
//! - `changes`: whether a call has changed a home; `watch`: the system's notices of changes

pub(crate) mod archive;
pub(crate) mod changes;
pub(crate) mod chunker;
pub(crate) mod chunks;
pub(crate) mod index;
pub(crate) mod state;
pub(crate) mod watch;
