//! Questions of a legacy server after the first caller of a long call has left: the runner holds them, and a caller that has joined the
//! call puts them to its client.

use std::time::Duration;

use futures::{StreamExt, stream};
use serde_json::value::{RawValue, to_raw_value};
use tokio::sync::{mpsc, oneshot};
use troupe_cluster::pieces::PIECE_BYTES_MAX;
use troupe_policy::stored_results::{CallClaim, OpenQuestion, ResultsHandle};
use troupe_protocol::jsonrpc::{Message, RawReply};
use troupe_protocol::long_call::LongCallId;

use crate::upstream::in_flight::questions::{QuestionsTo, ServerQuestion};

/// The most questions of one call that callers can fetch at the same time.
const HELD_MAX: usize = 16;
/// Time for a caller to return, and for its user to answer. The timeout of the call is paused meanwhile.
const HELD_FOR_MAX: Duration = Duration::from_secs(10 * 60);

/// The runner's side. Dropping the future fails the open questions.
pub(super) async fn hold(run: &CallClaim, questions: Option<mpsc::Receiver<ServerQuestion>>) -> ! {
    if let Some(mut questions) = questions {
        stream::poll_fn(move |context| questions.poll_recv(context))
            .for_each_concurrent(HELD_MAX, |question| hold_one(run, question))
            .await;
    }
    std::future::pending().await
}

async fn hold_one(run: &CallClaim, question: ServerQuestion) {
    let method = question.method.clone();
    let params = question.params.clone();
    if params.as_ref().map_or(0, |params| params.get().len()) > PIECE_BYTES_MAX {
        return question.fail(&format!(
            "the parameters of the server's request exceed {PIECE_BYTES_MAX} bytes"
        ));
    }
    let asking = run.ask(&method, params.as_deref(), question.may_belong_to_others());
    match tokio::time::timeout(HELD_FOR_MAX, asking).await {
        Ok(Some(reply)) => question.answer(&reply),
        Ok(None) | Err(_) => question.fail(&format!(
            "the caller has left, and no client responded to {method} within {} s",
            HELD_FOR_MAX.as_secs()
        )),
    }
}

/// The side of a caller that has joined. If the future is dropped, its question stays open for the next caller.
pub(super) async fn put_to_client(
    results: &ResultsHandle,
    id: LongCallId,
    client: Option<&QuestionsTo>,
) -> ! {
    let Some(client) = client else {
        std::future::pending().await
    };
    let mut asked = Vec::new();
    loop {
        for question in results.questions().next(id, client.profile(), &asked).await {
            asked.push(question.number);
            if let Some(reply) = ask(client, &question).await {
                results.questions().answer(id, &question, &reply).await;
            }
        }
    }
}

/// `None` if the client cannot be asked.
async fn ask(client: &QuestionsTo, open: &OpenQuestion) -> Option<RawReply> {
    let (answered, answer) = oneshot::channel();
    let answer_to = Box::new(move |line: String| {
        // The caller may have left.
        let _ = answered.send(line);
    });
    let id = to_raw_value(&open.key()).ok()?;
    let question = ServerQuestion::from_afar(open.method.clone(), open.params(), id, answer_to);
    QuestionsTo::put_to_first(&[(0, client.clone())], question).ok()?;
    let line = answer.await.ok()?;
    let response = Message::parse_str(&line).ok()?;
    match response.result {
        Some(result) => Some(RawReply::Result(result.to_owned())),
        None => response.error.map(RawValue::to_owned).map(RawReply::Error),
    }
}
