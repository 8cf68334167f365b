//! The registry: which MCP servers there are, in which versions, and how each is operated.
//!
//! Replicated state of the cluster. The actor ([`RegistryActor`]) is the only writer of its node: it decides on what this
//! node has read, seals the secrets of what is registered, and writes the change with a guard on what it was decided on;
//! when another node was faster, it decides again. It follows what all nodes write, and publishes a new [`RegistryView`],
//! from which everyone reads without asking it.
//!
//! What is stored under a server's name follows a rename in the same write. A removal or another origin soft-deletes it for seven days.
//!
//! # Layout
//! - `messages`: messages to the registry, [`RegistryHandle`]
//! - `state`: its decisions, pure; `record`: what is stored, and which version is the latest; `storage`: the replicated records
//! - `draft`: from what a user gives to a checked operation that holds no secret; `process`: sandbox and idle stop
//! - `options`: checks and sets the options of a new or changed server
//! - `placement`: the settings that say on which nodes a process may run; `passed_headers`: the headers of clients that a server gets
//! - `data_path`: whether a command names a data file, which binds it to a node
//! - `answer_within`: the settings that let tool calls outlive their callers
//! - `setup`: servers as a setup has them, and many changes as one batch
//! - `dependents`: what else is stored under a server's name; `soft_deleted`: where removals keep it
//! - `accounts`: what it knows of personal accounts; `former_definitions`: the way back to what has worked
//! - [`install`]: an entry of a catalogue as a server; `deployment`: the settings of a server that runs a team's code
//! - [`proposal`]: the permissions that paths and URLs propose; [`recipe`]: what recipes add; [`sandbox_warnings`]: what is lacking
//! - [`server_data`]: the folders of recipes without the sandbox, which no change may hide
//! - [`package_locks`]: the installed versions; [`package_change`]: the undo of a changed package
//! - `view`, `list`, `search`, `official`: what can be read, as functions
//! - [`virtual_servers`]: parts of several servers offered as one: kept by an actor of their own
//! - `import`: other forms of registries and desktop clients' files
//!
//! Whether servers answer is the business of `troupe_connections::health`, talking to them that of `troupe_connections::upstream`.

pub mod accounts;
mod answer_within;
mod data_path;
mod dependents;
mod deployment;
mod draft;
mod erasure;
mod error;
pub mod former_definitions;
pub mod import;
pub mod install;
mod list;
mod messages;
mod official;
mod options;
pub mod package_change;
pub mod package_locks;
mod passed_headers;
mod placement;
mod process;
pub mod proposal;
pub mod recipe;
mod record;
pub mod sandbox_warnings;
mod search;
mod secrets;
pub mod server_data;
mod setup;
mod shell;
mod soft_deleted;
mod state;
mod storage;
mod view;
pub mod virtual_servers;

pub use accounts::origin::{account_origin, changes_account_origin, origin_of, without_version};
pub use data_path::CommandFiles;
pub use dependents::account_of;
pub use draft::seal::login_secret;
pub use draft::transport_to_test;
pub use error::RegistryError;
pub use import::ImportContext;
pub use list::HealthByServer;
pub use messages::{RegistryEvent, RegistryHandle, RegistryMessage, SharingFacts};
pub use process::changed as changed_sandbox;
pub use record::version::{compare_versions, is_downgrade};
pub use secrets::SecretSealer;
pub use setup::RegistryDraft;
pub use shell::{RegistryActor, child};
pub use soft_deleted::{DeletionReason, SoftDeleted, SoftDeletedTree};
pub use state::Installation;
pub use state::accompanying::{AccompanyingRecords, RecordsByServer};
pub use state::migration::UseSoFar;
pub use state::way_back::{FailedChange, FormerServer, TakenBack, WayBack};
pub use storage::{TREES, backed_up_server, stored_servers};
pub use view::RegistryView;
pub use virtual_servers::{VirtualServer, VirtualServerError, VirtualServersHandle};

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &troupe_store::Store) {
    storage::RegistryStorage::new(store);
    virtual_servers::tree(store);
    former_definitions::tree(store);
    accounts::untested::tree(store);
}
