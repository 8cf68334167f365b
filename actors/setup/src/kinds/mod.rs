//! Kinds of objects that are one record each. Commands and files store and remove them with the same functions.
//!
//! # Layout
//! - here: the description of a kind, and what both ways share; `command`: one object; `table`: all objects of a kind in a draft
//! - one file for each kind. A kind that names other objects also has a place in `references`

mod catalog;
pub(crate) mod command;
mod expectation;
mod guard;
mod limit;
mod table;
mod virtual_server;

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde::de::DeserializeOwned;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::setup::Setup;
use troupe_store::{RecordBatch, ReplicatedTree, StoreError, WriteError};

use crate::SetupDependencies;
pub use catalog::CatalogKind;
pub use command::PreparedObject;
pub(crate) use expectation::ExpectationKind;
pub use guard::GuardKind;
pub use limit::LimitKind;
use table::AnyKind;
pub use virtual_server::VirtualServers;

/// Each kind comes after those that its check depends on.
pub(crate) const KINDS: [AnyKind; 5] = [
    AnyKind::of::<VirtualServers>(),
    AnyKind::of::<CatalogKind>(),
    AnyKind::of::<LimitKind>(),
    AnyKind::of::<GuardKind>(),
    AnyKind::of::<ExpectationKind>(),
];

/// A kind of object.
pub trait ObjectKind: 'static {
    /// An object as a file or request has it.
    type Definition: Send + Sync;
    type Record: Clone + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static;

    /// The table in a file.
    const TABLE: &'static str;
    const NOUN: &'static str;
    /// The word after `troupe`.
    const COMMAND: &'static str;
    const OBJECTS_MAX: usize;
    /// A name that does not count towards the maximum.
    const UNCOUNTED: Option<&'static str> = None;
    const NOT_FOUND: Code;
    const FULL: Code;

    fn tree(parts: &SetupDependencies) -> ReplicatedTree<Self::Record>;

    fn objects(setup: &Setup) -> &BTreeMap<String, Self::Definition>;

    fn objects_mut(setup: &mut Setup) -> &mut BTreeMap<String, Self::Definition>;

    /// `None` if a file cannot describe the object.
    fn definition(record: Self::Record) -> Option<Self::Definition>;

    /// Checks a definition, and returns its record: `known` if nothing changes, `None` if the definition asks for no object.
    fn record(
        context: &ChangeContext<'_>,
        name: &str,
        wanted: &Self::Definition,
        known: Option<Self::Record>,
    ) -> Result<Option<Self::Record>, ObjectError>;

    /// Refuses a command that names callers who do not exist. A file is checked as a whole, by `names`.
    fn check_callers(_: &SetupDependencies, _: &Self::Definition) -> Result<(), ObjectError> {
        Ok(())
    }

    fn remove_into(parts: &SetupDependencies, batch: &mut RecordBatch, name: &str) {
        Self::tree(parts).remove_into(batch, name);
    }

    fn advice_if_full() -> String {
        format!(
            "first remove a {} with `troupe {} remove NAME`",
            Self::NOUN,
            Self::COMMAND
        )
    }

    /// Waits until this node uses the records that it has received.
    fn refresh(parts: &SetupDependencies) -> impl Future<Output = ()> + Send;
}

/// Who makes a change, and the state around it.
pub struct ChangeContext<'a> {
    pub(crate) parts: &'a SetupDependencies,
    pub(crate) by: &'a str,
    /// A command writes an unchanged object again, which makes a virtual server forget the links that it has handed out.
    pub(crate) rewrites: bool,
    /// Whether a virtual server has this name, and no server.
    pub(crate) is_only_virtual: &'a dyn Fn(&str) -> bool,
}

/// Why an object cannot be set or removed.
#[derive(Debug, thiserror::Error)]
pub enum ObjectError {
    #[error("{text}")]
    Refused { code: Code, text: String },
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl ObjectError {
    /// The error for a name that no object of a kind has.
    pub fn not_found<K: ObjectKind>(name: &str) -> Self {
        let noun = K::NOUN;
        let command = K::COMMAND;
        Self::Refused {
            code: K::NOT_FOUND,
            text: format!("{noun} {name:?} does not exist; see `troupe {command} list`"),
        }
    }

    /// Keeps the code and the text of an error.
    pub fn of(error: impl Coded) -> Self {
        Self::Refused {
            code: error.code(),
            text: error.to_string(),
        }
    }
}

impl Coded for ObjectError {
    fn code(&self) -> Code {
        match self {
            Self::Refused { code, .. } => *code,
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
        }
    }
}

/// Checks an object and adds it to a batch, unless it is unchanged. Returns its record after the batch.
fn put<K: ObjectKind>(
    context: &ChangeContext<'_>,
    batch: &mut RecordBatch,
    name: &str,
    wanted: &K::Definition,
) -> Result<Option<K::Record>, ObjectError> {
    let tree = K::tree(context.parts);
    let known = tree.get(name)?;
    let record = K::record(
        context,
        name,
        wanted,
        if !context.rewrites { known.clone() } else { None },
    )?;
    if record != known {
        match &record {
            Some(record) => tree.put_into(batch, name, record)?,
            None => K::remove_into(context.parts, batch, name),
        }
    }
    Ok(record)
}

/// Refuses a change after which there would be too many objects.
fn check_room<K: ObjectKind>(
    parts: &SetupDependencies,
    set: &[&str],
    removed: &[&str],
) -> Result<(), ObjectError> {
    let mut names: BTreeSet<String> = K::tree(parts).keys().collect::<Result<_, _>>()?;
    let stored = names.len();
    names.extend(set.iter().map(|name| (*name).to_owned()));
    let has_new = names.len() > stored;
    for name in removed.iter().copied().chain(K::UNCOUNTED) {
        names.remove(name);
    }
    if has_new && names.len() > K::OBJECTS_MAX {
        let max = K::OBJECTS_MAX;
        let noun = K::NOUN;
        let advice = K::advice_if_full();
        let text = format!(
            "there would be {} {noun}s, but the maximum is {max}; {advice}",
            names.len()
        );
        return Err(ObjectError::Refused { code: K::FULL, text });
    }
    Ok(())
}
