//! A streamed response.

use std::marker::PhantomData;

use bytes::Bytes;
use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use tokio::sync::mpsc;
use troupe_protocol::wire;

use crate::error::ClusterError;

/// The next item of a streamed answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StreamItem<P, A> {
    /// A part; more follows.
    Part(P),
    /// The final response, which ends the stream.
    End(A),
}

/// A streamed response. Dropping it cancels the rest of the work.
pub struct EntityStream<P, A> {
    parts: mpsc::Receiver<Bytes>,
    parts_ended: bool,
    answer: BoxFuture<'static, Result<Bytes, ClusterError>>,
    answered: Option<Result<Bytes, ClusterError>>,
    types: PhantomData<fn() -> (P, A)>,
}

impl<P, A> std::fmt::Debug for EntityStream<P, A> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("EntityStream")
    }
}

impl<P: DeserializeOwned, A: DeserializeOwned> EntityStream<P, A> {
    pub(crate) fn new(
        parts: mpsc::Receiver<Bytes>,
        answer: BoxFuture<'static, Result<Bytes, ClusterError>>,
    ) -> Self {
        Self {
            parts,
            parts_ended: false,
            answer,
            answered: None,
            types: PhantomData,
        }
    }

    /// The next part, or the final response. Must not be called again after that, or after an error.
    pub async fn next(&mut self) -> Result<StreamItem<P, A>, ClusterError> {
        match self.next_bytes().await? {
            StreamItem::Part(part) => Ok(StreamItem::Part(decoded(&part)?)),
            StreamItem::End(answer) => Ok(StreamItem::End(decoded(&answer)?)),
        }
    }

    /// As [`next`](Self::next), undecoded.
    pub async fn next_bytes(&mut self) -> Result<StreamItem<Bytes, Bytes>, ClusterError> {
        // Polling the response's future produces the parts, so both are polled; all parts come before the
        // end.
        while !self.parts_ended && self.answered.is_none() {
            tokio::select! {
                biased;
                part = self.parts.recv() => match part {
                    Some(part) => return Ok(StreamItem::Part(part)),
                    None => self.parts_ended = true,
                },
                answer = &mut self.answer => self.answered = Some(answer),
            }
        }
        if let Ok(part) = self.parts.try_recv() {
            return Ok(StreamItem::Part(part));
        }
        let answer = match self.answered.take() {
            Some(answer) => answer,
            None => (&mut self.answer).await,
        };
        answer.map(StreamItem::End)
    }
}

pub(crate) fn decoded<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, ClusterError> {
    wire::decode(bytes).map_err(|error| ClusterError::Wire(error.to_string()))
}
