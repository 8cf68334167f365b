//! Helpers for tests, those of other crates included.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use parking_lot::Mutex;
use troupe_protocol::jsonrpc::Message;

use super::ServerQuestion;

/// A question with its method as its id, and the line that answers it once there is one.
pub fn question(method: &str) -> (ServerQuestion, Arc<Mutex<Option<String>>>) {
    let answered = Arc::new(Mutex::new(None));
    let answer = Arc::clone(&answered);
    let text = format!(r#"{{"jsonrpc":"2.0","id":"{method}","method":"{method}","params":{{"n":1e400}}}}"#);
    let message = Message::parse_str(&text).unwrap();
    let question = ServerQuestion::read(&message, Box::new(move |line| *answer.lock() = Some(line)));
    (question.unwrap(), answered)
}
