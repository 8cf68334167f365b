//! Who may call what: one decision for every way in, and one gate through which every call passes.
//!
//! [`Policy`] decides in memory, from an immutable view of rules, users, groups and keys behind an atomic pointer.
//! [`CallGate`] stands where requests to servers begin ([`UpstreamHandle::request`](crate::upstream::UpstreamHandle::request)),
//! so no way in can pass it by. Lists and searches ask the same policy what to show.
//!
//! Precedence: a deny rule wins. As soon as a server has an allow rule, only what an allow rule covers is permitted there.
//! A server without allow rules is open, unless the default closes it. A request through a virtual server needs no right to the
//! server behind if an allow rule opens the virtual server; all other rules about both apply. A rule with the effect `ask` permits nothing: permitted calls then wait for an approver.
//!
//! # Layout
//! - [`decision`]: the rules and what they decide; [`action`]: what rules and scopes cover; pure
//! - [`rule`]: whether one rule applies; [`impact`]: who gains and who loses by a change; pure
//! - [`overview`]: who may use what: the matrix, expectations, and the impact of a whole setup; pure
//! - [`asking`]: calls that require approval, and their approvers
//! - [`caller`]: a principal with its key, user and groups
//! - [`condition`]: conditions on arguments and callers, in CEL; [`condition_arguments`]: the arguments that they read;
//!   [`condition_paths`]: their function for paths
//! - [`explanation`]: rules for single tools of a server, and rules that depend on arguments, for `troupe access explain`
//! - [`gate`]: the gate; [`permit`]: the right to one request; [`pre_check`]: the check before guards see a call
//! - [`limit_check`], [`call_recorder`]: what others plug in there; [`recording`]: what the record gets; [`meter`]: counts
//!   of all calls; [`interruptions`]: calls during which a node failed
//! - [`own_keys`]: which keys users may create for themselves
//! - [`handle`]: the current policy, and notifications of its changes
//! - [`pattern`]: names with `*`
//!
//! State: cached. The records are kept by [`crate::access`].

mod action;
mod asking;
mod call_recorder;
mod caller;
mod condition;
mod condition_arguments;
mod condition_paths;
mod decision;
mod explanation;
mod gate;
mod handle;
mod impact;
mod interruptions;
mod limit_check;
mod meter;
mod overview;
mod own_keys;
mod pattern;
mod permit;
mod pre_check;
mod recording;
mod rule;
#[cfg(test)]
mod tests;

pub use action::{Action, Arguments};
pub use asking::{ApprovalNeeded, Approved, check_approvers};
pub use call_recorder::{CallOutcome, CallRecorder, CallSource, FinishedCall};
pub use caller::{Caller, KeyFacts};
pub use condition::check_condition;
pub use condition_arguments::{ReadArgument, arguments_read_by, may_have_argument};
pub use condition_paths::compares_paths_as_text;
pub use decision::{Decision, Policy, PolicyRecords, Reason};
pub use gate::{CallContext, CallGate, CallRefused, Denial};
pub use handle::PolicyHandle;
pub use impact::{Known, impact_of};
pub use interruptions::{InterruptedCalls, Interruptions};
pub use limit_check::{LimitCheck, LimitPermit, PendingLimit, RetryAfter};
pub use meter::{CallDurations, CallFigures, CallMeter, ClientCalls, OTHER, ToolCalls};
pub use pattern::{matches, names_tool, without_server};
pub use permit::CallPermit;
pub(crate) use permit::{is_server_error, is_tool_error};
pub use recording::CALLS;
