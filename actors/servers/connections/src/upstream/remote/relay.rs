//! Forwards notifications and questions of a server on another node to the caller, and the client's answers back.

use std::sync::Arc;
use std::time::Duration;

use serde_json::value::RawValue;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use troupe_protocol::cluster::Address;
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::{RawMessage, edit};
use troupe_protocol::mcp::{meta, method};

use super::wire::{ANSWERS, RequestText, UpstreamRequest};
use super::{RemoteCallError, RemoteServer};
use crate::upstream::in_flight::{CallTable, CallerId};
use troupe_cluster::ClusterError;
use troupe_cluster::pieces::cut;
use troupe_runtime::Deadline;

/// Answers of clients that are being sent to the server's node.
const ANSWERS_MAX: usize = 64;
/// Timeout for sending one of them.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

/// The call that notifications and questions of the server belong to.
pub(super) struct CallRelay<'a> {
    pub remote: &'a Arc<RemoteServer>,
    /// The table that has the call.
    pub calls: &'a Arc<CallTable>,
    pub address: &'a Address,
    /// The node that executes the call.
    pub node: Option<NodeId>,
    pub call: u64,
    /// The id that this node gave the call.
    pub request: u128,
    pub caller: Option<CallerId>,
    pub notifications: Option<&'a mpsc::Sender<RawMessage>>,
    /// The progress token that Troupe gave because the caller gave none: progress restarts the timeout.
    pub own_token: Option<String>,
}

impl CallRelay<'_> {
    pub fn notification(&self, message: String) {
        let Ok(message) = RawMessage::new(message) else {
            return;
        };
        let token = message.message().ok().and_then(|message| {
            let params = message.params?;
            if message.method() != method::NOTIFICATION_PROGRESS {
                return None;
            }
            Some(edit::member(params, meta::PROGRESS_TOKEN)?.get().to_owned())
        });
        if token.is_some() {
            self.calls.restart_timeout(self.call);
        }
        let is_own = token.is_some() && token == self.own_token;
        if !is_own && let Some(sender) = self.notifications {
            // The queue is bounded; notifications that do not fit are dropped.
            let _ = sender.try_send(message);
        }
    }

    pub fn question(&self, number: u32, method: String, params: Option<Box<RawValue>>, id: Box<RawValue>) {
        let remote = Arc::downgrade(self.remote);
        let runtime = Handle::current();
        let address = self.address.clone();
        let node = self.node;
        let request = self.request;
        let answer_to = move |line| {
            if let Some(remote) = remote.upgrade() {
                let answer = ClientAnswer {
                    address: address.clone(),
                    node,
                    request,
                    number,
                    line,
                };
                remote.send_answer(&runtime, answer);
            }
        };
        let question = crate::upstream::ServerQuestion::from_afar(method, params, id, Box::new(answer_to));
        let calls = self.calls;
        if let Err((question, reason)) = calls.ask_caller(self.caller, Some(self.call), question) {
            question.refuse_because(reason, Some(calls.server()));
        }
    }
}

/// A client's answer to a question of the server.
struct ClientAnswer {
    address: Address,
    /// The node that executes the call.
    node: Option<NodeId>,
    request: u128,
    number: u32,
    line: String,
}

impl RemoteServer {
    /// Sends the answer to a question to the node that asked. The call through which the client received the question may
    /// have ended: the question may belong to another call.
    fn send_answer(self: &Arc<Self>, runtime: &Handle, answer: ClientAnswer) {
        let remote = Arc::clone(self);
        let mut answers = self.answers.lock();
        while answers.try_join_next().is_some() {}
        if answers.len() >= ANSWERS_MAX {
            tracing::warn!(server = %self.name, "too many client responses are waiting for the node that runs the server; a response was dropped");
            return;
        }
        let sending = async move {
            let deadline = Deadline::within(ANSWER_TIMEOUT);
            // After a move, the call finishes where it began. A call that began during the move may run on the next node, so
            // that node gets the answer, too. A node without the question ignores the answer.
            if let Some(node) = answer
                .node
                .filter(|node| Some(*node) != remote.owner(&answer.address))
                && let Err(error) = remote.answer_at(node, &answer, deadline).await
            {
                tracing::debug!(server = %remote.name, %error, "cannot send the response of a client to the node that runs the server");
            }
            if let Err(error) = remote.answer(answer, deadline).await {
                // If the node is gone, the call has ended, too.
                let error = error.into_error();
                tracing::debug!(server = %remote.name, %error, "cannot send the response of a client to the node that runs the server");
            }
        };
        answers.spawn_on(sending, runtime);
    }

    async fn answer(&self, answer: ClientAnswer, deadline: Deadline) -> Result<(), RemoteCallError> {
        const WHAT: &str = "an answer";
        let ClientAnswer {
            address,
            request,
            number,
            line,
            ..
        } = answer;
        let line = self.raw(line)?;
        let Some(line) = self.text_of(&address, WHAT, Some(&line), deadline).await? else {
            return Ok(());
        };
        let answered = UpstreamRequest::Answered {
            request,
            number,
            line,
        };
        self.ask(&address, WHAT, answered, None, deadline)
            .await
            .map(|_| ())
    }

    /// Sends an answer to a node that no longer runs the server. A long answer is sent in pieces.
    async fn answer_at(
        &self,
        node: NodeId,
        answer: &ClientAnswer,
        deadline: Deadline,
    ) -> Result<(), ClusterError> {
        let mut rest = answer.line.as_str();
        let line = if cut(rest) == rest.len() {
            RequestText::Whole(rest.to_owned())
        } else {
            let upload = fastrand::u128(..);
            while !rest.is_empty() {
                let (piece, behind) = rest.split_at(cut(rest));
                let text = piece.to_owned();
                self.tell(node, UpstreamRequest::Piece { upload, text }, deadline)
                    .await?;
                rest = behind;
            }
            RequestText::Uploaded(upload)
        };
        let answered = UpstreamRequest::Answered {
            request: answer.request,
            number: answer.number,
            line,
        };
        self.tell(node, answered, deadline).await
    }

    async fn tell(
        &self,
        node: NodeId,
        question: UpstreamRequest,
        deadline: Deadline,
    ) -> Result<(), ClusterError> {
        let message = (self.name.clone(), question);
        let taken = self.cluster.ask_node(node, ANSWERS, &message, deadline);
        taken.await.map(drop)
    }
}
