//! Parallel calls over one process, with questions and log messages of the server.

use serde_json::json;
use serde_json::value::RawValue;
use tokio::sync::{Mutex, mpsc};
use troupe_protocol::jsonrpc::{RawMessage, RawReply};
use troupe_protocol::mcp::{ClientCapabilities, Profile, method};

use super::bed::*;
use crate::upstream::*;
use troupe_runtime::testkit::PATIENCE;

/// A client that fills in forms.
pub struct Client {
    session: String,
    to: QuestionsTo,
    questions: Mutex<mpsc::Receiver<ServerQuestion>>,
    notifications: mpsc::Sender<RawMessage>,
    received: Mutex<mpsc::Receiver<RawMessage>>,
}

impl Client {
    pub fn new(session: &str) -> Self {
        let forms = RawValue::from_string(r#"{"elicitation":{}}"#.to_owned()).unwrap();
        let (to, questions) = QuestionsTo::channel(Profile::of(&ClientCapabilities::new(forms)));
        let (notifications, received) = mpsc::channel(16);
        Self {
            session: session.to_owned(),
            to,
            questions: Mutex::new(questions),
            notifications,
            received: Mutex::new(received),
        }
    }

    pub async fn call(&self, bed: &Bed, server: &str, tool: &str) -> String {
        let on_behalf_of = OnBehalfOf {
            profile: self.to.profile(),
            owner: ConnectionOwner::Identity("key"),
            session: Some(&self.session),
            window: None,
        };
        let server = name(server);
        let upstream = bed.upstreams.get_for(&server, &on_behalf_of, soon());
        let upstream = upstream.await.unwrap();
        let options = CallOptions {
            caller: Some(CallerId::of_session(&self.session)),
            questions: Some(self.to.clone()),
            progress: Some(self.notifications.clone()),
            ..CallOptions::own(soon())
        };
        let params = raw(json!({ "name": tool, "arguments": {} }));
        let reply = upstream.request(method::TOOLS_CALL, params, options).await;
        let (RawReply::Result(text) | RawReply::Error(text)) = reply.unwrap();
        text.get().to_owned()
    }

    /// Accepts the next form.
    pub async fn accept(&self) {
        let form = self.questions.lock().await.recv().await.unwrap();
        let accepted = RawValue::from_string(r#"{"action":"accept"}"#.to_owned()).unwrap();
        form.answer(&RawReply::Result(accepted));
    }

    /// Waits for a notification. From another node, it may arrive after the answer.
    pub async fn next_notification(&self) {
        let mut received = self.received.lock().await;
        let next = tokio::time::timeout(PATIENCE, received.recv()).await;
        assert!(next.is_ok_and(|next| next.is_some()), "no notification came");
    }

    /// The number of notifications since the last call of this function.
    pub async fn notified(&self) -> usize {
        let mut received = self.received.lock().await;
        std::iter::from_fn(|| received.try_recv().ok()).count()
    }
}

#[tokio::test]
async fn a_client_with_parallel_calls_gets_questions_and_log_messages() {
    let bed = Bed::new().await;
    bed.register_script("shell", LEGACY);
    let ann = Client::new("ann");
    let bob = Client::new("bob");
    let parallel = async {
        bed.logged(r#""name":"hang""#).await;
        ann.call(&bed, "shell", "log").await;
        assert_eq!(ann.notified().await, 3);
        let (answered, ()) = tokio::join!(ann.call(&bed, "shell", "ask"), ann.accept());
        assert!(answered.contains(r#""action":"accept""#), "{answered}");

        bob.call(&bed, "shell", "log").await;
        assert_eq!((ann.notified().await, bob.notified().await), (0, 0));
        let refused = bob.call(&bed, "shell", "ask").await;
        assert!(refused.contains("set shell --sharing per_session"), "{refused}");
    };
    tokio::select! {
        () = parallel => {}
        hung = ann.call(&bed, "shell", "hang") => panic!("{hung}"),
    }
    let log = bed.upstreams.log(&name("shell"));
    let is_noted = |reason: &str| log.iter().any(|line| line.text.contains(reason));
    assert!(is_noted("not passed on to clients") && is_noted("requests to clients, because several"));
}
