//! Calling tools for a turn.
//!
//! # Layout
//! - `scope`: the tools of a virtual server; `files`: the files of a result
//! - [`approval`]: which calls need an approval; `submission`: the call of a form
//! - `received`: the data that a call could pass on; `urls`: URLs that the person did not type
//! - `toolbox`: the tools as a responder gets them; `references`: documents and results as arguments

pub mod approval;
pub(super) mod files;
pub(super) mod received;
pub(super) mod references;
pub(super) mod scope;
pub(super) mod submission;
pub(super) mod toolbox;
mod urls;
