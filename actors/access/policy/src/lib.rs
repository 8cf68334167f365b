//! Who may call what: one decision for every way in, and one gate through which every call passes.
//!
//! [`Policy`] decides in memory, from an immutable view of rules, users, groups and keys behind an atomic pointer.
//! [`CallGate`] stands where requests to servers begin (`UpstreamHandle::request`), so no way in can pass it by. Lists and searches
//! ask the same policy what to show.
//!
//! # Layout
//! - `rules`: access rules, and what they decide
//! - `call`: a call as all checks see it; [`params`]: its parameters, whose envelope is read once
//! - [`approvals`]: calls that a person has to approve; [`guards`]: checks of calls and results
//! - [`stored_results`]: long calls, and results that are read later
//! - [`read_marks`]: which servers a user or key has lately read
//! - `gate`: applies rules, approvals, guards and limits to a call, and counts it
//! - [`call_records`]: who called what; [`audit`]: who changed what; [`erasure`]: whose data is being erased

pub mod approvals;
pub mod audit;
mod call;
pub mod call_records;
pub mod data_owner;
pub mod erasure;
mod gate;
pub mod guards;
pub mod read_marks;
mod rules;
pub mod stored_results;
#[cfg(test)]
mod tests;

pub use call::recorder::{
    CallCause, CallEnd, CallOutcome, CallRecorder, CallSource, FinishedCall, RunningId,
};
pub use call::{ApprovalNeeded, ApprovalProof, CallContext, params};
pub use gate::interruptions::{InterruptedCalls, Interruptions};
pub use gate::limit_check::{LimitCheck, LimitPermit, PendingLimit, RetryAfter};
pub use gate::meter::{CallDurations, CallFigures, CallMeter, ClientCalls, OTHER, ToolCalls};
pub use gate::permit::{CallPermit, is_server_error, is_tool_error};
pub use gate::recording::CALLS;
pub use gate::{AccessDenied, CallGate, CallRefused, early};
pub use rules::action::{Action, Arguments};
pub use rules::asking::check_approvers;
pub use rules::caller::{Caller, ConsentFacts, GroupRemoval, KeyFacts, PersonFacts, has_expired, is_active};
pub use rules::condition::{CallerUse, check_condition};
pub use rules::condition_arguments::arguments_read_by;
pub use rules::condition_paths::compares_paths_as_text;
pub use rules::decision::{Decision, DecisionReason, Policy, PolicyRecords};
pub use rules::handle::PolicyHandle;
pub use rules::impact::{ImpactScope, impact_of};
pub use rules::pinned::PinnedCaller;
pub use rules::server_access::{ServerDefaults, upgrade_rule_id};
pub use rules::server_callers::PermittedUse;
