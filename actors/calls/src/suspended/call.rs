//! A call in rounds: each ends with the server's response or with its requests for input.
//!
//! Between two rounds, the call waits for its client, with the server's open requests.

use futures::future::BoxFuture;
use serde_json::value::RawValue;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};
use troupe_connections::upstream::ServerQuestion;
use troupe_outbound::UpstreamError;
use troupe_protocol::jsonrpc::{Message, RawMessage, RawReply, edit};
use troupe_protocol::mcp::{LogLevel, Profile, meta, method};
use troupe_runtime::Reply;

use super::questions::{OpenQuestions, QUESTION_BATCH_WINDOW};

/// Maximum number of questions in a whole call.
const QUESTIONS_OF_CALL_MAX: u32 = 64;
const QUESTION_BYTES_MAX: usize = 256 * 1024;

type CallReply = Result<RawReply, UpstreamError>;

/// A call that may end before its client returns for the reply.
enum RunningCall {
    Yes(BoxFuture<'static, CallReply>),
    /// The reply until it is taken.
    No(Option<Box<CallReply>>),
}

impl RunningCall {
    /// The reply, which is then taken.
    async fn reply(&mut self) -> CallReply {
        match self {
            Self::Yes(call) => {
                let reply = call.await;
                *self = Self::No(None);
                reply
            }
            Self::No(reply) => match reply.take() {
                Some(reply) => *reply,
                None => std::future::pending().await,
            },
        }
    }
}

/// A call in progress with the questions of its server.
pub(crate) struct ParkedCall {
    call: RunningCall,
    questions: mpsc::Receiver<ServerQuestion>,
    notifications: mpsc::Receiver<RawMessage>,
    open: OpenQuestions,
    asked: u32,
}

/// How a round of a call ends.
pub(crate) enum RoundEnd {
    /// With the server's reply.
    Answered(CallReply),
    /// With questions that the client must answer first.
    Asked,
}

/// The client of a round, and where its notifications go.
pub(crate) struct RoundListener<'a> {
    pub notifications: Option<&'a mpsc::Sender<RawMessage>>,
    pub progress_token: Option<&'a RawValue>,
    /// Minimum level of log messages for the client; `None` if the client receives none.
    pub log_level: Option<LogLevel>,
    /// The client's capabilities in this round.
    pub profile: Profile,
}

impl ParkedCall {
    /// A call that begins now. The server's questions and notifications come through the channels.
    pub fn new(
        call: BoxFuture<'static, CallReply>,
        questions: mpsc::Receiver<ServerQuestion>,
        notifications: mpsc::Receiver<RawMessage>,
    ) -> Self {
        Self {
            call: RunningCall::Yes(call),
            questions,
            notifications,
            open: OpenQuestions::default(),
            asked: 0,
        }
    }

    /// Continues the call until the server replies or asks for input.
    pub async fn go_on(&mut self, listener: &RoundListener<'_>) -> RoundEnd {
        self.open.refuse_beyond(listener.profile);
        let mut together_until: Option<Instant> = (!self.open.is_empty()).then(Instant::now);
        loop {
            let asking_is_over = together_until.unwrap_or_else(Instant::now);
            tokio::select! {
                biased;
                Some(notification) = self.notifications.recv() => tell(listener, notification),
                reply = self.call.reply() => {
                    while let Ok(notification) = self.notifications.try_recv() {
                        tell(listener, notification);
                    }
                    return RoundEnd::Answered(reply);
                }
                Some(question) = self.questions.recv() => {
                    self.ask(question);
                    self.open.refuse_beyond(listener.profile);
                    if !self.open.is_empty() {
                        together_until.get_or_insert_with(|| Instant::now() + QUESTION_BATCH_WINDOW);
                    }
                }
                () = sleep_until(asking_is_over), if together_until.is_some() => return RoundEnd::Asked,
            }
        }
    }

    /// Waits for its client. Given up when no client can return any more.
    ///
    /// A call that ends meanwhile (timeout, connection lost, cancelled) is over at once;
    /// its client gets the reply when it returns.
    pub async fn wait(mut self, taken: oneshot::Receiver<Reply<Option<Box<Self>>>>) {
        tokio::select! {
            biased;
            taken = taken => match taken {
                Ok(reply) => reply.send(Some(Box::new(self))),
                Err(_) => self.give_up(),
            },
            () = self.stand_still() => {}
        }
    }

    /// Keeps the call's reply and further questions. Never returns.
    async fn stand_still(&mut self) {
        loop {
            tokio::select! {
                biased;
                reply = self.call.reply() => self.call = RunningCall::No(Some(Box::new(reply))),
                Some(question) = self.questions.recv() => {
                    self.ask(question);
                    continue;
                }
            }
            return std::future::pending().await;
        }
    }

    fn ask(&mut self, question: ServerQuestion) {
        let bytes = question.params.as_ref().map_or(0, |params| params.get().len());
        if bytes > QUESTION_BYTES_MAX {
            question.fail(&format!(
                "the parameters of the request to the client exceed {QUESTION_BYTES_MAX} bytes"
            ));
            return;
        }
        if self.asked >= QUESTIONS_OF_CALL_MAX {
            question.fail(&format!(
                "the limit of {QUESTIONS_OF_CALL_MAX} requests to the client in one call is reached"
            ));
            return;
        }
        if self.open.add(question) {
            self.asked += 1;
        }
    }

    /// Sends the client's answers to the server. The other questions are asked again.
    pub fn take_answers(&mut self, input_responses: Option<&RawValue>) {
        if let Some(responses) = input_responses {
            self.open.answer(responses);
        }
    }

    /// The result `input_required` with the open questions and this state.
    pub fn input_required(&self, state: &str) -> String {
        let requests = self.open.to_requests();
        let state = edit::json_string(state);
        format!(r#"{{"resultType":"input_required","inputRequests":{requests},"requestState":{state}}}"#)
    }

    /// Answers the open questions for a client that does not return.
    pub fn give_up(mut self) {
        self.open.give_up();
    }
}

/// Passes a notification on. The server knows the token of the call's first round only.
fn tell(listener: &RoundListener<'_>, notification: RawMessage) {
    let Some(sender) = listener.notifications else {
        return;
    };
    let Ok(message) = notification.message() else {
        return;
    };
    let told = match (message.method(), listener.progress_token) {
        (method::NOTIFICATION_PROGRESS, Some(token)) => with_token(&message, token),
        (method::NOTIFICATION_PROGRESS, None) => None,
        (method::NOTIFICATION_MESSAGE, _) => {
            let wanted = listener.log_level.is_some_and(|wanted| reaches(&message, wanted));
            wanted.then(|| notification.clone())
        }
        _ => Some(notification.clone()),
    };
    if let Some(told) = told {
        // What does not fit is dropped, as progress may be.
        let _ = sender.try_send(told);
    }
}

/// Whether a log message is at least so severe. A level that is not known is taken for severe.
fn reaches(message: &Message<'_>, wanted: LogLevel) -> bool {
    let level = message
        .params
        .and_then(|params| edit::string_member(params, "level"));
    level
        .and_then(|level| LogLevel::of(&level))
        .is_none_or(|level| level >= wanted)
}

fn with_token(message: &Message<'_>, token: &RawValue) -> Option<RawMessage> {
    let text = edit::with_param(message, meta::PROGRESS_TOKEN, token.get())?;
    RawMessage::new(text).ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use parking_lot::Mutex;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};
    use troupe_connections::upstream::testkit::question;
    use troupe_protocol::mcp::ClientCapabilities;

    /// A client that can answer everything and listens to nothing.
    fn silent() -> RoundListener<'static> {
        RoundListener {
            notifications: None,
            progress_token: None,
            log_level: None,
            profile: able(r#"{"elicitation":{},"sampling":{}}"#),
        }
    }

    fn able(capabilities: &str) -> Profile {
        Profile::of(&ClientCapabilities::new(raw(capabilities)))
    }

    fn raw(text: &str) -> Box<RawValue> {
        RawValue::from_string(text.to_owned()).unwrap()
    }

    /// A call that never ends by itself, whose client was sent away with a form; and where its answer comes out.
    async fn asked() -> (ParkedCall, Arc<Mutex<Option<String>>>) {
        let (asking, questions) = mpsc::channel(4);
        let (_notifying, notifications) = mpsc::channel(4);
        let mut parked = ParkedCall::new(Box::pin(std::future::pending()), questions, notifications);
        let (form, answer) = question("elicitation/create");
        asking.try_send(form).unwrap();
        assert!(matches!(parked.go_on(&silent()).await, RoundEnd::Asked));
        (parked, answer)
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_stands_still_until_everything_asked_is_answered() {
        let (asking, questions) = mpsc::channel(4);
        let (_notifying, notifications) = mpsc::channel(4);
        let (reply, replied) = tokio::sync::oneshot::channel();
        let call = Box::pin(async move { Ok(replied.await.unwrap()) });
        let mut parked = ParkedCall::new(call, questions, notifications);
        let (form, form_answer) = question("elicitation/create");
        let (model, model_answer) = question("sampling/createMessage");
        asking.try_send(form).unwrap();
        asking.try_send(model).unwrap();
        assert!(matches!(parked.go_on(&silent()).await, RoundEnd::Asked));
        let asked: serde_json::Value =
            serde_json::from_str(&parked.input_required("s").replace("1e400", "1")).unwrap();
        for method in ["elicitation/create", "sampling/createMessage"] {
            assert_eq!(asked["inputRequests"][method]["method"], method);
        }
        assert_eq!(asked["requestState"], "s");

        let answers =
            raw(r#"{"elicitation/create":{"action":"accept"},"sampling/createMessage":12345,"other":{}}"#);
        parked.take_answers(Some(&answers));
        assert!(form_answer.lock().as_ref().unwrap().contains("accept"));
        assert!(model_answer.lock().is_none(), "a number is no answer");
        assert!(
            matches!(parked.go_on(&silent()).await, RoundEnd::Asked),
            "asked again"
        );
        parked.take_answers(Some(&raw(r#"{"sampling/createMessage":{"model":"m"}}"#)));
        reply.send(RawReply::Result(raw("{}"))).unwrap();
        assert!(matches!(parked.go_on(&silent()).await, RoundEnd::Answered(Ok(_))));
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_is_asked_only_what_it_says_it_can_answer_in_this_round() {
        let (asking, questions) = mpsc::channel(4);
        let (_notifying, notifications) = mpsc::channel(4);
        let mut parked = ParkedCall::new(Box::pin(std::future::pending()), questions, notifications);
        let (form, _) = question("elicitation/create");
        let (model, model_answer) = question("sampling/createMessage");
        asking.try_send(form).unwrap();
        asking.try_send(model).unwrap();
        assert!(matches!(parked.go_on(&silent()).await, RoundEnd::Asked));
        let forms_only = RoundListener {
            profile: able(r#"{"elicitation":{}}"#),
            ..silent()
        };
        assert!(matches!(parked.go_on(&forms_only).await, RoundEnd::Asked));
        assert!(model_answer.lock().as_ref().unwrap().contains("-32601"));
        assert!(!parked.input_required("s").contains("sampling"));
    }

    #[tokio::test]
    async fn the_form_of_a_client_that_does_not_return_is_cancelled() {
        let (parked, answer) = asked().await;
        parked.give_up();
        assert!(answer.lock().as_ref().unwrap().contains(r#"{"action":"cancel"}"#));
    }

    #[tokio::test]
    async fn progress_comes_under_the_token_of_the_round() {
        let (_asking, questions) = mpsc::channel(1);
        let (notifying, notifications) = mpsc::channel(4);
        let progress = r#"{"jsonrpc":"2.0","method":"notifications/progress","params":{"progressToken":"first","progress":1}}"#;
        notifying.try_send(RawMessage::new(progress).unwrap()).unwrap();
        for level in ["error", "info"] {
            let log = format!(
                r#"{{"jsonrpc":"2.0","method":"notifications/message","params":{{"level":"{level}","data":1}}}}"#
            );
            notifying.try_send(RawMessage::new(log).unwrap()).unwrap();
        }
        let call = Box::pin(async {
            let result = RawValue::from_string("{}".to_owned()).unwrap();
            Ok(RawReply::Result(result))
        });
        let mut parked = ParkedCall::new(call, questions, notifications);
        let (sender, mut told) = mpsc::channel(4);
        let token = raw("\"second\"");
        let listener = RoundListener {
            notifications: Some(&sender),
            progress_token: Some(&token),
            log_level: Some(LogLevel::Warning),
            ..silent()
        };
        assert!(matches!(parked.go_on(&listener).await, RoundEnd::Answered(_)));
        assert!(told.try_recv().unwrap().as_str().contains("\"second\""));
        assert!(told.try_recv().unwrap().as_str().contains("\"error\""));
        assert!(told.try_recv().is_err(), "less severe than what it wants");
    }

    #[tokio::test]
    async fn a_returning_client_gets_the_reply_of_a_finished_call() {
        let (_asking, questions) = mpsc::channel(1);
        let (_notifying, notifications) = mpsc::channel(1);
        let ended = Arc::new(AtomicBool::new(false));
        let call = {
            let ended = Arc::clone(&ended);
            async move {
                ended.store(true, Ordering::Relaxed);
                Ok(RawReply::Error(raw(r#"{"code":-1,"message":"cancelled"}"#)))
            }
        };
        let parked = ParkedCall::new(Box::pin(call), questions, notifications);
        let (pass, taken) = oneshot::channel();
        let waiting = parked.wait(taken);
        let taking = async {
            tokio::task::yield_now().await;
            assert!(ended.load(Ordering::Relaxed), "it ends without its client");
            let (reply, back) = Reply::channel();
            assert!(pass.send(reply).is_ok());
            back.await.unwrap().unwrap()
        };
        let ((), mut call) = tokio::join!(waiting, taking);
        assert!(matches!(
            call.go_on(&silent()).await,
            RoundEnd::Answered(Ok(RawReply::Error(_)))
        ));
    }

    #[tokio::test]
    async fn a_suspended_call_without_a_possible_client_is_given_up() {
        let (parked, answer) = asked().await;
        let (pass, taken) = oneshot::channel();
        drop(pass);
        parked.wait(taken).await;
        assert!(answer.lock().as_ref().unwrap().contains("cancel"));
    }
}
