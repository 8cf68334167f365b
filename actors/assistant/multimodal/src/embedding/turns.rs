//! The order of jobs for the model: questions first, and documents batch by batch in between, in turn.

use std::collections::VecDeque;
use std::sync::mpsc::{Receiver, TryRecvError};

use tokio::sync::oneshot;

use crate::embedding::vector::Vector;
use crate::onnx::ModelError;

/// Documents that are begun at the same time; with as many, the next is taken when one is done.
const BEGUN_MAX: usize = 16;

/// A job: texts whose vectors are requested.
pub(super) struct EmbeddingJob {
    pub texts: Vec<String>,
    /// Whether a person waits for the answer.
    pub is_question: bool,
    pub reply: oneshot::Sender<Result<Vec<Vector>, ModelError>>,
}

/// A job with the vectors that are there already.
struct StartedJob {
    job: EmbeddingJob,
    vectors: Vec<Vector>,
}

impl From<EmbeddingJob> for StartedJob {
    fn from(job: EmbeddingJob) -> Self {
        Self {
            vectors: Vec::with_capacity(job.texts.len()),
            job,
        }
    }
}

/// Processes jobs until all senders are gone. `embed` returns the vectors of the first texts of a list: as many as
/// go through the model together.
pub(super) fn serve(
    waiting: &Receiver<EmbeddingJob>,
    mut embed: impl FnMut(&[String]) -> Result<Vec<Vector>, ModelError>,
) {
    let mut documents: VecDeque<StartedJob> = VecDeque::new();
    loop {
        let next = match documents.len() {
            0 => waiting.recv().map_err(|_| TryRecvError::Disconnected),
            BEGUN_MAX.. => Err(TryRecvError::Empty),
            _ => waiting.try_recv(),
        };
        let turn = match next {
            Ok(job) if job.is_question => Some(StartedJob::from(job)),
            Ok(job) => {
                documents.push_back(StartedJob::from(job)); // a question may stand behind it
                continue;
            }
            Err(_) => documents.pop_front(),
        };
        let Some(turn) = turn else { return };
        documents.extend(turn.go_on(&mut embed));
    }
}

impl StartedJob {
    /// Embeds a question wholly, and the next batch of a document, which is given back while there is more of it.
    fn go_on(mut self, embed: &mut impl FnMut(&[String]) -> Result<Vec<Vector>, ModelError>) -> Option<Self> {
        while self.vectors.len() < self.job.texts.len() {
            if self.job.reply.is_closed() {
                return None; // the caller has given up
            }
            match embed(&self.job.texts[self.vectors.len()..]) {
                Ok(vectors) => self.vectors.extend(vectors),
                Err(error) => {
                    let _ = self.job.reply.send(Err(error)); // closed: as above
                    return None;
                }
            }
            if !self.job.is_question && self.vectors.len() < self.job.texts.len() {
                return Some(self);
            }
        }
        let _ = self.job.reply.send(Ok(self.vectors)); // closed: as above
        None
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::mpsc::sync_channel;

    use super::*;

    type Answer = oneshot::Receiver<Result<Vec<Vector>, ModelError>>;

    fn job(texts: &[&str], is_question: bool) -> (EmbeddingJob, Answer) {
        let (reply, answer) = oneshot::channel();
        let texts = texts.iter().map(|text| (*text).to_owned()).collect();
        (
            EmbeddingJob {
                texts,
                is_question,
                reply,
            },
            answer,
        )
    }

    #[test]
    fn a_question_waits_for_one_batch_and_documents_take_turns() {
        let (jobs, waiting) = sync_channel(8);
        let (first, mut of_first) = job(&["a1", "a2", "a3"], false);
        let (second, mut of_second) = job(&["b1", "b2"], false);
        let (question, mut of_question) = job(&["q1", "q2"], true);
        let mut question = Some(question);
        jobs.send(first).unwrap();
        jobs.send(second).unwrap();
        let mut jobs = Some(jobs);
        let mut order = Vec::new();
        serve(&waiting, |texts| {
            order.push(texts[0].clone());
            // It comes while the second batch of the first document is in the model.
            if texts[0] == "a2" {
                let jobs = jobs.take().unwrap();
                jobs.send(question.take().unwrap()).unwrap();
            }
            Ok(vec![Vector::from([1.0])])
        });
        assert_eq!(order, ["a1", "b1", "a2", "q1", "q2", "b2", "a3"]);
        for (answer, count) in [(&mut of_first, 3), (&mut of_second, 2), (&mut of_question, 2)] {
            assert_eq!(answer.try_recv().unwrap().unwrap().len(), count);
        }
    }

    #[test]
    fn question_overtakes_earlier_documents() {
        let (jobs, waiting) = sync_channel(8);
        let given = [job(&["a"], false), job(&["b"], false), job(&["q"], true)];
        let _answers = given.map(|(job, answer)| {
            jobs.send(job).unwrap();
            answer
        });
        drop(jobs);
        let mut order = Vec::new();
        serve(&waiting, |texts| {
            order.push(texts[0].clone());
            Ok(vec![Vector::from([1.0])])
        });
        assert_eq!(order, ["q", "a", "b"]);
    }

    #[test]
    fn failure_is_returned_and_cancelled_jobs_are_skipped() {
        let (jobs, waiting) = sync_channel(8);
        let (failing, mut of_failing) = job(&["bad"], false);
        let (given_up, answer) = job(&["never"], true);
        drop(answer);
        jobs.send(failing).unwrap();
        jobs.send(given_up).unwrap();
        drop(jobs);
        serve(&waiting, |texts| {
            assert_eq!(texts, ["bad"]);
            Err(ModelError::Run("no".to_owned()))
        });
        assert!(of_failing.try_recv().unwrap().is_err());
    }
}
