//! The encoding of requests to placed actors and to nodes: a short header, then the payload unchanged.

use bytes::{BufMut, Bytes, BytesMut};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use troupe_protocol::cluster::{EntityKind, Epoch};
use troupe_protocol::wire;

/// The address of a request, and the epoch that the caller knows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RequestHead {
    pub kind: EntityKind,
    pub key: String,
    /// The epoch at which the caller looked up the owner.
    pub epoch: Epoch,
    /// How often the request has been redirected.
    pub hops: u8,
}

/// Why a node refuses a request for an address. The request had no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum RoutingRefusal {
    /// Another node owns the address at this epoch.
    Elsewhere(Epoch),
    /// The owner holds no lease.
    NoLease,
    /// The former owner may still run the actor.
    Moving,
    /// The host of this kind of actor has not started yet.
    Starting,
    /// This node did not reach the caller's epoch in time.
    Behind,
}

impl RoutingRefusal {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Elsewhere(_) => "another node has taken over",
            Self::NoLease => "the responsible node cannot reach a majority of the cluster",
            Self::Moving => "its move to another node has not finished",
            Self::Starting => "the responsible node is starting",
            Self::Behind => "the responsible node has not taken over yet",
        }
    }
}

const ANSWERED: u8 = 0;
const REFUSED: u8 = 1;

/// Prepends a header to a request.
pub(super) fn with_head<H: Serialize>(head: &H, question: &[u8]) -> Result<Bytes, String> {
    let head = wire::encode(head).map_err(|error| error.to_string())?;
    let head_bytes = u16::try_from(head.len()).map_err(|_| "the address is too long".to_owned())?;
    let mut message = BytesMut::with_capacity(2 + head.len() + question.len());
    message.put_u16(head_bytes);
    message.put_slice(&head);
    message.put_slice(question);
    Ok(message.freeze())
}

/// Splits a message into its header and its request.
pub(super) fn without_head<H: DeserializeOwned>(mut message: Bytes) -> Result<(H, Bytes), String> {
    let length: [u8; 2] = message
        .get(..2)
        .and_then(|length| length.try_into().ok())
        .ok_or("the message is too short")?;
    let begin = 2 + usize::from(u16::from_be_bytes(length));
    if message.len() < begin {
        return Err("the message is truncated".to_owned());
    }
    let question = message.split_off(begin);
    let head = wire::decode(&message[2..]).map_err(|error| error.to_string())?;
    Ok((head, question))
}

/// The bytes of an answer.
pub(super) fn answered(answer: &[u8]) -> Bytes {
    let mut message = BytesMut::with_capacity(1 + answer.len());
    message.put_u8(ANSWERED);
    message.put_slice(answer);
    message.freeze()
}

/// The bytes of a refusal.
pub(super) fn refused(refusal: RoutingRefusal) -> Result<Bytes, String> {
    let refusal = wire::encode(&refusal).map_err(|error| error.to_string())?;
    let mut message = BytesMut::with_capacity(1 + refusal.len());
    message.put_u8(REFUSED);
    message.put_slice(&refusal);
    Ok(message.freeze())
}

/// Decodes another node's response or refusal.
pub(super) fn outcome(mut message: Bytes) -> Result<Result<Bytes, RoutingRefusal>, String> {
    if message.is_empty() {
        return Err("the response is empty".to_owned());
    }
    let rest = message.split_off(1);
    match message[0] {
        ANSWERED => Ok(Ok(rest)),
        REFUSED => wire::decode(&rest).map(Err).map_err(|error| error.to_string()),
        other => Err(format!("unknown response type {other}")),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::pinned::Pinned;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn head_and_question_round_trip(key: String, epoch: u64, question: Vec<u8>) {
            let head = RequestHead { kind: EntityKind::Session, key, epoch: Epoch(epoch), hops: 1 };
            let message = with_head(&head, &question).unwrap();
            let (read, rest): (RequestHead, Bytes) = without_head(message).unwrap();
            prop_assert_eq!(read, head);
            prop_assert_eq!(&rest[..], &question[..]);
        }

        #[test]
        fn malformed_bytes_cause_no_panic(bytes: Vec<u8>) {
            let _ = without_head::<RequestHead>(bytes.clone().into());
            let _ = outcome(bytes.into());
        }
    }

    #[test]
    fn answers_and_refusals_are_distinguished() {
        assert_eq!(outcome(answered(b"yes")).unwrap(), Ok(Bytes::from_static(b"yes")));
        let refusal = RoutingRefusal::Elsewhere(Epoch(7));
        assert_eq!(outcome(refused(refusal).unwrap()).unwrap(), Err(refusal));
    }

    #[test]
    fn messages_are_pinned() {
        Pinned::new("dispatcher")
            .with::<RequestHead>("question head")
            .with::<RoutingRefusal>("refusal")
            .check();
    }
}
