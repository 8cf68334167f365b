//! What the live WebSocket says.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::conversation::ConversationEvent;
use crate::event::FlowEvent;
use crate::id::{ConversationId, NodeId};
use crate::observe::ActorReport;

/// A message from a client of `/api/v1/live`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum LiveRequest {
    /// Subscribe to these topics: `servers`, `actors`, `events`, `status`, `documents`, `approvals`,
    /// `conversations/{id}`; at most 32.
    Subscribe(Vec<String>),
    /// Unsubscribe from these topics.
    Unsubscribe(Vec<String>),
}

/// A topic to which clients subscribe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::EnumString, strum::VariantNames)]
#[strum(serialize_all = "snake_case")]
pub enum LiveTopic {
    /// Changes of servers.
    Servers,
    /// The state of all actors.
    Actors,
    /// The steps of all turns.
    Events,
    /// The node's status.
    Status,
    /// Changes of the subscriber's documents.
    Documents,
    /// Changes of the subscriber's approvals.
    Approvals,
    /// The events of one of the subscriber's conversations.
    #[strum(serialize = "conversations/ID")]
    Conversation,
}

/// An event for clients of `/api/v1/live`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "topic", rename_all = "snake_case")]
pub enum LiveEvent {
    /// A server was added or changed, or its status changed.
    Server {
        /// The server as in the list.
        server: Box<crate::server::ServerSummary>,
    },
    /// A server was removed.
    ServerRemoved {
        /// Name of the server.
        name: String,
    },
    /// The state of all actors of one node, at most twice a second.
    Actors {
        /// ID of the node.
        node: NodeId,
        /// State of the actors.
        reports: Vec<ActorReport>,
    },
    /// A step of a turn. Steps of other people's turns have no texts, arguments or results.
    Flow {
        /// The step.
        event: Box<FlowEvent>,
    },
    /// An event of a conversation.
    Conversation {
        /// ID of the conversation.
        conversation_id: ConversationId,
        /// The event.
        #[serde(flatten)]
        event: Box<ConversationEvent>,
    },
    /// A document was added, or its processing state changed.
    Document {
        /// The document.
        document: Box<crate::document::Document>,
    },
    /// A document was removed, or the caller lost access to it.
    DocumentRemoved {
        /// ID of the document.
        id: crate::document::DocumentId,
    },
    /// The list of approvals has changed for the client. Read the list again.
    Approvals,
    /// The node's status, at most once a second.
    Status {
        /// The status.
        status: Box<crate::api::NodeStatus>,
    },
    /// Events were lost, because the client reads too slowly. Read the lists again.
    Lagged {
        /// Number of lost events.
        events: u64,
    },
    /// The request is invalid.
    Refused {
        /// Reason for the error.
        detail: String,
    },
}
