//! Statistics of calls: how many calls of each tool ended in which way, and how long calls took.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::call_record::CallRecordOutcome;
use crate::id::NodeId;
use crate::observe::HistogramBar;

/// The calls that clients made through a node since it started.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallStatistics {
    /// ID of the node.
    pub node: NodeId,
    /// The number of calls by server, tool and outcome. Outcomes without calls are left out.
    pub counts: Vec<CallCount>,
    /// The durations of the calls by server and method.
    pub durations: Vec<CallDurationHistogram>,
}

/// The number of calls of one tool with one outcome.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CallCount {
    /// The server, or `_other` if the node has counted too many servers.
    pub server: String,
    /// The tool, or `_other` if the node has counted too many tools. Empty for resources and prompts.
    pub tool: String,
    /// Outcome of the calls.
    pub outcome: CallRecordOutcome,
    /// The number of calls.
    pub calls: u64,
}

/// The durations of the calls of one server with one method.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallDurationHistogram {
    /// The server, or `_other`.
    pub server: String,
    /// The MCP method, such as `tools/call`.
    pub method: String,
    /// Number of all calls, including those that took longer than the last bar.
    pub calls: u64,
    /// The histogram, shortest durations first.
    pub bars: Vec<HistogramBar>,
}
