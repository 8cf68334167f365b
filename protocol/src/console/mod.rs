//! What the console shows of the whole cluster.

mod event;
mod history;
mod overview;

pub use event::{ClusterEvent, ClusterEventKind, ClusterEventPage, ClusterEventQuery, Failover};
pub use history::{CallGroup, CallHistory, CallHistoryQuery, CallStep, CallTotals, ExpectedDuration};
pub use overview::{
    ActorKindTotals, ActorSummary, Attention, NodeFigures, NodeOverview, Overview, ServerPlace,
};
