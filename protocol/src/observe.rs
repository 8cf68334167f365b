//! What can be seen of an actor from outside.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::id::{ActorId, ActorPath, CorrelationId, NodeId};
use crate::time::Timestamp;

/// Status of an actor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ActorStatus {
    /// The actor is building its state. Messages wait.
    Starting,
    /// The actor is waiting for a message.
    Idle,
    /// The actor is handling a message.
    Busy,
    /// An operator has suspended the actor. Messages wait.
    Suspended,
    /// The actor is finishing its queued messages. New messages are refused.
    Draining,
    /// The actor has failed and waits for its supervisor to restart it. Messages wait.
    Restarting,
    /// The actor has stopped permanently.
    Stopped,
}

/// Reason why an actor ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum ExitReason {
    /// The actor completed its work.
    Normal,
    /// The supervisor or an operator stopped the actor.
    Shutdown,
    /// An operator drained the actor: it finished its queued messages, and its supervisor restarts it.
    Drained,
    /// An operator restarted the actor.
    RestartRequested,
    /// The actor was killed while it was handling a message.
    Killed,
    /// A handler returned an error.
    Failed {
        /// The error.
        error: String,
    },
    /// A handler panicked.
    Panicked {
        /// The panic's message.
        error: String,
    },
    /// The actor could not build its state.
    StartFailed {
        /// The error.
        error: String,
    },
    /// The supervisor stopped, because a child failed more often than the restart limit allows.
    RestartIntensityExceeded {
        /// Path of the child that failed last.
        child: ActorPath,
        /// Reason for the last failure.
        #[schema(no_recursion)]
        reason: Box<ExitReason>,
    },
}

impl ExitReason {
    /// Whether a transient actor is not restarted after this exit.
    pub fn is_clean(&self) -> bool {
        matches!(self, Self::Normal | Self::Shutdown)
    }
}

impl std::fmt::Display for ExitReason {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Normal => f.write_str("finished"),
            Self::Shutdown => f.write_str("stopped on request"),
            Self::Drained => f.write_str("drained"),
            Self::RestartRequested => f.write_str("restarted on request"),
            Self::Killed => f.write_str("killed"),
            Self::Failed { error } => write!(f, "failed: {error}"),
            Self::Panicked { error } => write!(f, "panicked: {error}"),
            Self::StartFailed { error } => write!(f, "could not start: {error}"),
            Self::RestartIntensityExceeded { child, reason } => {
                write!(f, "{child} failed too often (last failure: {reason})")
            }
        }
    }
}

/// Distribution of durations in microseconds. Percentiles are upper bounds of histogram buckets (within 19 %).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct Latency {
    /// Number of measurements.
    pub count: u64,
    /// Median.
    pub p50_us: u64,
    /// 95th percentile.
    pub p95_us: u64,
    /// 99th percentile.
    pub p99_us: u64,
    /// Maximum.
    pub max_us: u64,
}

/// One bar of a histogram.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct HistogramBar {
    /// Upper bound of the bar in microseconds. The bar counts values above the previous bound.
    pub up_to_us: u64,
    /// Number of values.
    pub count: u64,
}

/// The message that an actor is handling.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CurrentMessage {
    /// Name of the message.
    pub message: String,
    /// Time since the handling began, in milliseconds.
    pub since_ms: u64,
}

/// The status and metrics of an actor. They are also available while the actor is busy, and after it has stopped.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ActorReport {
    /// ID of the actor on its node.
    pub id: ActorId,
    /// The node on which the actor runs. Set when reports of several nodes are combined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// Path in the supervision tree.
    pub path: ActorPath,
    /// Type of the actor, such as `registry`.
    pub kind: String,
    /// Whether the actor supervises other actors.
    pub supervisor: bool,
    /// Status of the actor.
    pub status: ActorStatus,
    /// Message that the actor is handling.
    pub current: Option<CurrentMessage>,
    /// Number of waiting messages.
    pub mailbox_depth: u32,
    /// Maximum number of waiting messages. Further messages fail with `overloaded`.
    pub mailbox_messages_max: u32,
    /// Age of the oldest waiting message, in milliseconds.
    pub oldest_waiting_ms: Option<u64>,
    /// Number of messages handled since the node started.
    pub handled: u64,
    /// Number of messages that were refused because the mailbox was full.
    pub overloaded: u64,
    /// Number of messages whose handling ended with an error or a panic.
    pub failed: u64,
    /// Waiting time of messages in the mailbox.
    pub waiting: Latency,
    /// Handling time of messages.
    pub handling: Latency,
    /// Number of restarts.
    pub restarts: u32,
    /// Last error of the actor.
    pub last_error: Option<LastError>,
    /// Reason for the last exit, if the actor ever ended.
    pub last_exit: Option<ExitReason>,
    /// Time of the first start.
    pub started_at: Timestamp,
    /// Number of running tasks of the actor.
    pub tasks: u32,
    /// Number of calls over the actor's connection to a server. Calls pass no mailbox.
    #[serde(default)]
    pub calls: u64,
    /// Number of these calls that failed.
    #[serde(default)]
    pub calls_failed: u64,
    /// Messages and calls per second, lately.
    #[serde(default)]
    pub per_second: f64,
    /// The work for callers that the actor does or supervises. Absent for internal actors, and in live updates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub work: Option<ActorWork>,
    /// Name of the server to which the actor connects. Absent in live updates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server: Option<String>,
    /// What is wrong with that server, unless the actor has stopped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_trouble: Option<ServerTrouble>,
}

impl ActorReport {
    /// The status for people: the trouble of the server replaces a status that looks healthy.
    pub fn shown_status(&self) -> String {
        match (self.status, self.server_trouble) {
            (status, None) => status.to_string(),
            (ActorStatus::Idle | ActorStatus::Busy, Some(trouble)) => trouble.to_string(),
            (status, Some(trouble)) => format!("{status}, {trouble}"),
        }
    }

    /// Sort key among the actors of one supervisor: troubled servers, then the work, then the path.
    pub fn place_in_tree(&self) -> (bool, Reverse<Option<ActorWork>>, &ActorPath) {
        (self.server_trouble.is_none(), Reverse(self.work), &self.path)
    }
}

/// Work that actors do for callers. Lists show the last one first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ActorWork {
    /// Calls that run long or wait for input.
    Call,
    /// MCP sessions.
    Session,
    /// A chat.
    Conversation,
    /// A connection to a server.
    Server,
}

/// Why callers get no results from a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ServerTrouble {
    /// The server fails its health checks.
    Offline,
    /// The server or one of its tools has a warning about failing calls.
    Failing,
}

/// The last error of an actor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LastError {
    /// Time of the error.
    pub at: Timestamp,
    /// Message that the actor was handling.
    pub message: String,
    /// The error.
    pub error: String,
}

/// Snapshot of an actor's state.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "answer", rename_all = "snake_case")]
pub enum Snapshot {
    /// The actor responded.
    Alive {
        /// State of the actor.
        state: serde_json::Value,
    },
    /// The actor did not respond in time. Contains its last known state, if any.
    Timeout {
        /// Last known state of the actor.
        state: Option<serde_json::Value>,
    },
    /// The actor has stopped. Contains its last known state, if any.
    PostMortem {
        /// Last known state of the actor.
        state: Option<serde_json::Value>,
    },
}

/// All details of one actor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ActorDetail {
    /// Status and metrics of the actor.
    pub report: ActorReport,
    /// The actor's snapshot of its state.
    pub snapshot: Snapshot,
    /// Histogram of the waiting time of messages.
    pub waiting_histogram: Vec<HistogramBar>,
    /// Histogram of the handling time of messages.
    pub handling_histogram: Vec<HistogramBar>,
    /// Last exits, newest first; at most 16.
    pub exits: Vec<ActorExit>,
    /// Latest messages, newest first; at most 32.
    pub recent: Vec<RecentMessage>,
    /// Path of the supervisor.
    pub parent: Option<ActorPath>,
    /// Paths of the supervised actors.
    pub children: Vec<ActorPath>,
    /// The messages in the mailbox, oldest first; at most 50.
    #[serde(default)]
    pub waiting_messages: Vec<WaitingMessage>,
    /// What stops and what continues while the actor is suspended, in sentences.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when_suspended: Option<String>,
}

/// A message in a mailbox, without its content.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct WaitingMessage {
    /// Name of the message.
    pub message: String,
    /// Waiting time until now, in milliseconds.
    pub waited_ms: u64,
    /// ID of the trace to which the message belongs.
    pub correlation_id: Option<CorrelationId>,
}

/// An exit of an actor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ActorExit {
    /// Time of the exit.
    pub at: Timestamp,
    /// Reason for the exit.
    pub reason: ExitReason,
}

/// A message that an actor has handled.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct RecentMessage {
    /// Name of the message.
    pub message: String,
    /// Time at which the handling ended.
    pub at: Timestamp,
    /// Waiting time in the mailbox, in microseconds.
    pub waited_us: u64,
    /// Handling time in microseconds.
    pub handled_us: u64,
    /// ID of the trace to which the message belongs.
    pub correlation_id: Option<CorrelationId>,
}

/// An actor with its supervised actors.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ActorTree {
    /// The actor.
    #[serde(flatten)]
    pub report: ActorReport,
    /// Supervised actors: those of troubled servers, then the work for callers, then by path.
    #[schema(no_recursion)]
    pub children: Vec<ActorTree>,
}

impl ActorTree {
    /// Arranges reports as trees, by the paths of the actors. Actors whose supervisor has no report become roots.
    pub fn from_reports(mut reports: Vec<ActorReport>) -> Vec<Self> {
        // Deepest first: by the time a parent is reached, all its children have been collected.
        reports.sort_by(|a, b| {
            let depth = |report: &ActorReport| report.path.as_str().matches('/').count();
            depth(b)
                .cmp(&depth(a))
                .then_with(|| a.place_in_tree().cmp(&b.place_in_tree()))
        });
        let known: std::collections::HashSet<ActorPath> =
            reports.iter().map(|report| report.path.clone()).collect();
        let mut children_of: std::collections::HashMap<ActorPath, Vec<Self>> =
            std::collections::HashMap::new();
        let mut roots = Vec::new();
        for report in reports {
            let children = children_of.remove(&report.path).unwrap_or_default();
            let parent = report.path.parent().filter(|parent| known.contains(parent));
            let tree = Self { report, children };
            match parent {
                Some(parent) => children_of.entry(parent).or_default().push(tree),
                None => roots.push(tree),
            }
        }
        roots
    }
}

/// Command to an actor.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema, strum::Display, strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ActorCommand {
    /// Restart the actor after its current message, with rebuilt state.
    Restart,
    /// Suspend the actor: it handles no messages until it is resumed.
    Suspend,
    /// Resume the actor.
    Resume,
    /// Finish the queued messages, refuse new ones meanwhile, then restart.
    Drain,
    /// Stop the actor immediately, even while it handles a message. Its supervisor decides whether to restart it.
    Kill,
    /// Let a suspended actor handle its oldest message.
    Step,
}

/// A message that could not be delivered.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DeadLetter {
    /// Time of the failed delivery.
    pub at: Timestamp,
    /// Node on which the delivery failed. Set when the messages of several nodes are combined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// Path of the recipient.
    pub actor: ActorPath,
    /// Name of the message.
    pub message: String,
    /// Reason why the message was not delivered.
    pub reason: DeadLetterReason,
    /// ID of the trace to which the message belongs.
    pub correlation_id: Option<CorrelationId>,
}

/// Reason why a message could not be delivered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum DeadLetterReason {
    /// The mailbox was full.
    Overloaded,
    /// The actor had stopped, or was draining.
    Stopped,
    /// The deadline expired while the message was waiting.
    Expired,
    /// The actor ended before it handled the message.
    Unhandled,
}

/// The latest dead letters, and their total number.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct DeadLetters {
    /// Total number since the node started.
    pub total: u64,
    /// Latest dead letters, newest first; at most 1,000.
    pub items: Vec<DeadLetter>,
    /// Nodes that did not respond. Their dead letters are missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unanswered: Vec<NodeId>,
}
