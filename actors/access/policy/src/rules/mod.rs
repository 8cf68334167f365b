//! Access rules, and what they decide.
//!
//! Precedence: a deny rule wins. A new server serves administrators, their clients, and what its allow rules cover. An open
//! server serves everybody until its first allow rule, and then only what allow rules cover. A request through a virtual server needs no right to the
//! server behind if an allow rule opens the virtual server; all other rules about both apply. A rule with the effect `ask` permits
//! nothing: permitted calls then wait for an approver.
//!
//! # Layout
//! - [`decision`]: the rules and what they decide; [`action`]: what rules and scopes cover; pure
//! - [`rule`]: whether one rule applies; [`impact`]: who gains and who loses by a change; pure
//! - [`overview`]: who may use what: the matrix, expectations, and the impact of a whole setup; pure
//! - [`server_callers`]: who may use one server; [`server_lists`]: what lists of the only servers leave their callers; pure
//! - [`server_access`]: whom a server serves without an allow rule; pure
//! - `people`: who is the node's administrator, and who is a further person; pure
//! - [`asking`]: calls that require approval, and their approvers
//! - [`after`]: rules that depend on what the caller has read
//! - [`caller`]: a principal with its key, user and groups; [`pinned`]: callers that are named outside rules
//! - [`condition`]: conditions on arguments and callers, in CEL; [`condition_arguments`]: the arguments that they read;
//!   [`condition_paths`]: their function for paths; [`condition_operators`]: comparisons that fail instead of answering "false";
//!   [`condition_values`]: JSON as their values
//! - [`explanation`]: rules for single tools of a server, and rules that depend on arguments, for `troupe access explain`
//! - [`handle`]: the current policy, and notifications of its changes
//!
//! State: cached. The records are stored by `troupe_identity::access`.

pub(crate) mod action;
mod after;
pub(crate) mod asking;
pub(crate) mod caller;
pub(crate) mod condition;
pub(crate) mod condition_arguments;
mod condition_operators;
pub(crate) mod condition_paths;
mod condition_values;
pub(crate) mod decision;
mod explanation;
pub(crate) mod handle;
pub(crate) mod impact;
mod overview;
mod people;
pub(crate) mod pinned;
mod rule;
pub(crate) mod server_access;
pub(crate) mod server_callers;
mod server_lists;
