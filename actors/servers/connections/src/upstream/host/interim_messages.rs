//! Messages between a request of another node and its reply: notifications, and requests of a legacy server to the
//! client on that node.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_cluster::PartialSender;
use troupe_cluster::pieces::{PIECE_BYTES_MAX, cut};
use troupe_protocol::jsonrpc::RawMessage;

use crate::upstream::in_flight::questions::ServerQuestion;
use crate::upstream::remote::wire::PartialResponse;

/// Time after which a question is no longer expected to be answered.
const PENDING_TIME_MAX: Duration = Duration::from_secs(3_600);

/// The messages that precede the reply to a request of another node.
pub(super) struct InterimMessages {
    pub notifications: mpsc::Receiver<RawMessage>,
    pub questions: mpsc::Receiver<ServerQuestion>,
    /// `None` if the client on the other node accepts no questions.
    pub asking: Option<ForwardedQuestions>,
}

impl InterimMessages {
    /// Waits for the reply and forwards the messages that precede it. Questions without an answer are rejected at the
    /// end.
    pub async fn until<T>(mut self, request: impl Future<Output = T>, parts: &PartialSender) -> T {
        let mut request = std::pin::pin!(request);
        let reply = loop {
            tokio::select! {
                biased;
                Some(message) = self.notifications.recv() => tell(message, parts).await,
                Some(question) = self.questions.recv(), if self.asking.is_some() => {
                    if let Some(asking) = &mut self.asking {
                        asking.ask(question, parts).await;
                    }
                }
                reply = &mut request => break reply,
            }
        };
        while let Ok(message) = self.notifications.try_recv() {
            tell(message, parts).await;
        }
        reply
    }
}

async fn tell(message: RawMessage, parts: &PartialSender) {
    let text = message.into_text().into_string();
    if cut(&text) == text.len() {
        // A receiver that is gone has cancelled the request, which also drops this future.
        let _ = parts.send(&PartialResponse::Notification(text)).await;
    }
}

/// Open questions of servers to clients on other nodes, by the id that the other node gave the request and the number
/// of the question.
#[derive(Default)]
pub(super) struct PendingQuestions(Mutex<HashMap<(u128, u32), PendingQuestion>>);

struct PendingQuestion {
    question: ServerQuestion,
    since: Instant,
}

impl PendingQuestions {
    pub fn take(&self, request: u128, number: u32) -> Option<ServerQuestion> {
        let pending = self.0.lock().remove(&(request, number));
        pending.map(|pending| pending.question)
    }
}

/// The questions that a client received through one request. When the request ends, questions that may belong to
/// another call of the client stay open.
pub(super) struct ForwardedQuestions {
    asked: Arc<PendingQuestions>,
    request: u128,
    next_number: u32,
}

impl ForwardedQuestions {
    pub fn new(asked: &Arc<PendingQuestions>, request: u128) -> Self {
        Self {
            asked: Arc::clone(asked),
            request,
            next_number: 0,
        }
    }

    async fn ask(&mut self, question: ServerQuestion, parts: &PartialSender) {
        let number = self.next_number;
        self.next_number += 1;
        let params = question.params.as_ref().map(|params| params.get().to_owned());
        if params.as_ref().is_some_and(|params| cut(params) < params.len()) {
            question.fail(&format!(
                "the parameters of the server's request exceed {PIECE_BYTES_MAX} bytes"
            ));
            return;
        }
        let part = PartialResponse::Question {
            number,
            method: question.method.clone(),
            params,
            id: question.id().get().to_owned(),
        };
        let since = Instant::now();
        let pending = PendingQuestion { question, since };
        self.asked.0.lock().insert((self.request, number), pending);
        let _ = parts.send(&part).await;
    }
}

impl Drop for ForwardedQuestions {
    fn drop(&mut self) {
        if self.next_number == 0 {
            return;
        }
        let over: Vec<PendingQuestion> = {
            let mut asked = self.asked.0.lock();
            let is_over = |key: &(u128, u32), pending: &mut PendingQuestion| {
                let is_of_this = key.0 == self.request && !pending.question.may_belong_to_others();
                is_of_this || pending.since.elapsed() > PENDING_TIME_MAX
            };
            asked.extract_if(is_over).map(|(_, pending)| pending).collect()
        };
        // Dropping a question answers it, which must happen without the lock.
        drop(over);
    }
}
