//! What two nodes say over a link, as bytes.
//!
//! A link opens with a [`Hello`] from who dialled and a [`HelloAnswer`] from who was dialled, both JSON, so that any two
//! versions can at least tell each other that they do not fit. Afterwards batches travel, in the version both agreed on:
//! a [`BatchHead`] and then any number of [`Frame`]s. Integers are little-endian; lengths, numbers and times take seven bits
//! a byte (LEB128), since most are small and idle nodes exchange little else.
//!
//! Frames of large messages are cut: their encoded bytes travel in [`Frame::Begin`] and [`Frame::More`], so that small
//! frames can go between the pieces. At most one large frame is under way in each direction of a link.

use serde::{Deserialize, Serialize};

use super::member::Generation;
use super::varint::{self, VarintError};
use crate::id::{CorrelationId, NodeId, SpanId};
use crate::trace::TraceContext;

/// The oldest version of the protocol between nodes that this program supports.
pub const WIRE_VERSION_MIN: u16 = 1;
/// The newest version of the protocol between nodes that this program supports.
pub const WIRE_VERSION_MAX: u16 = 1;
/// Maximum size of a hello message in bytes.
pub const HELLO_BYTES_MAX: usize = 4 * 1024;

/// The hello message, with which a node opens a connection to another node.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// Oldest protocol version that the node supports.
    pub wire_min: u16,
    /// Newest protocol version that the node supports.
    pub wire_max: u16,
    /// ID of the node. The certificate must contain the same ID.
    pub node: NodeId,
    /// Number of the node's current start.
    pub generation: Generation,
    /// Random number of the process. It distinguishes a node that reconnects from a copy of the node.
    pub instance: u64,
    /// Local number of the actor that receives the node's batches.
    pub dispatcher: u64,
    /// Random number of this connection. Each batch to the node repeats it, so that a batch from another connection is
    /// detected.
    pub key: u64,
    /// Lease settings of the node.
    pub timing: Option<ClusterTiming>,
    /// Version of the node's program. A node that sends none is too old, and gets a refusal that it can read.
    pub version: Option<String>,
}

/// The settings that must be the same on all nodes. A node uses its own values to determine when the lease of another
/// node expires.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterTiming {
    /// Duration of a lease.
    pub lease_ms: u64,
    /// Minimum time without a heartbeat before the nodes elect another leader.
    pub election_timeout_ms: u64,
    /// The tolerated stall.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stall_tolerance_ms: Option<u64>,
}

impl std::fmt::Display for ClusterTiming {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if let Some(tolerance_ms) = self.stall_tolerance_ms {
            write!(f, "stall_tolerance_ms = {tolerance_ms}, ")?;
        }
        let lease_ms = self.lease_ms;
        let election_ms = self.election_timeout_ms;
        write!(f, "lease_ms = {lease_ms} and election_timeout_ms = {election_ms}")
    }
}

/// The response to a [`Hello`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HelloAnswer {
    /// The connection is open. Contains the hello of the other node.
    Welcome(Hello),
    /// The node rejects the connection.
    Refused {
        /// Stable error code, such as `T8012`.
        code: String,
        /// Reason for the rejection.
        detail: String,
    },
}

/// The newest protocol version in both ranges, if any.
pub fn common_version(ours: (u16, u16), theirs: (u16, u16)) -> Option<u16> {
    let newest = ours.1.min(theirs.1);
    (newest >= ours.0.max(theirs.0)).then_some(newest)
}

/// Error in a batch of frames.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    /// The batch ends within a frame.
    #[error("incomplete frame at the end of the batch")]
    Cut,
    /// A number has more bits than its field allows.
    #[error("a number in the frame is out of range")]
    Number,
    /// The frame type is unknown.
    #[error("unknown frame type {0}")]
    Kind(u8),
    /// A text is not UTF-8.
    #[error("text in a frame is not UTF-8")]
    Text,
}

/// The head of a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchHead {
    /// Key that the receiver chose for this connection in its hello.
    pub key: u64,
    /// Bytes of small frames that the sender of this batch has processed since its previous batch.
    pub small_bytes_taken: u32,
    /// Bytes of large frames that the sender of this batch has processed since its previous batch.
    pub bulk_bytes_taken: u32,
}

/// Maximum size of a [`BatchHead`] in bytes.
pub const BATCH_HEAD_BYTES_MAX: usize = 8 + 5 + 5;

impl BatchHead {
    /// Writes the head.
    pub fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.key.to_le_bytes());
        varint::put(u64::from(self.small_bytes_taken), out);
        varint::put(u64::from(self.bulk_bytes_taken), out);
    }

    /// Splits a batch into its head and frames.
    ///
    /// # Errors
    /// [`FrameError::Cut`] if the batch is too short.
    pub fn split(batch: &[u8]) -> Result<(Self, Frames<'_>), FrameError> {
        let mut rest = Reader(batch);
        let head = Self {
            key: rest.u64()?,
            small_bytes_taken: rest.varint_u32()?,
            bulk_bytes_taken: rest.varint_u32()?,
        };
        Ok((head, Frames(rest.0)))
    }
}

/// A message between nodes. The sender of a request chooses its number, which is unique on the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Frame<'a> {
    /// A request.
    Ask {
        /// Number of the request.
        number: u64,
        /// Whether the sender accepts partial results before the response.
        wants_parts: bool,
        /// Number of the service that receives the request.
        service: u8,
        /// Time until the deadline of the request, in milliseconds.
        deadline_ms: u32,
        /// Trace context of the request.
        trace: Option<TraceContext>,
        /// Content of the request.
        payload: &'a [u8],
    },
    /// The response to a request.
    Answer {
        /// Number of the request.
        number: u64,
        /// Content of the response.
        payload: &'a [u8],
    },
    /// An error response.
    Refusal {
        /// Number of the request.
        number: u64,
        /// Number of the stable error code.
        code: u16,
        /// Description of the error.
        detail: &'a str,
    },
    /// A partial result before the response.
    Part {
        /// Number of the request.
        number: u64,
        /// Content of the partial result.
        payload: &'a [u8],
    },
    /// A message without a response.
    Tell {
        /// Number of the service that receives the message.
        service: u8,
        /// Trace context of the message.
        trace: Option<TraceContext>,
        /// Content of the message.
        payload: &'a [u8],
    },
    /// The sender no longer waits for the response.
    Cancel {
        /// Number of the request.
        number: u64,
    },
    /// The receiver has processed partial results, so that the sender may send more.
    Credit {
        /// Number of the request.
        number: u64,
        /// Number of processed bytes.
        bytes: u32,
    },
    /// A connection check.
    Ping {
        /// Monotonic clock of the sender in microseconds. The response repeats it.
        sent_us: u64,
    },
    /// The response to a connection check.
    Pong {
        /// The value from the ping.
        sent_us: u64,
        /// Wall clock of the responding node, in microseconds since 1970.
        clock_us: i64,
    },
    /// The first part of a large frame.
    Begin {
        /// Size of the encoded frame in bytes.
        total_bytes: u32,
        /// First bytes of the frame.
        piece: &'a [u8],
    },
    /// A further part of the current large frame.
    More {
        /// Next bytes of the frame.
        piece: &'a [u8],
    },
}

const HAS_TRACE: u8 = 0x80;
const KIND_MASK: u8 = 0x7f;

const ASK: u8 = 1;
const ASK_FOR_PARTS: u8 = 2;
const ANSWER: u8 = 3;
const REFUSAL: u8 = 4;
const PART: u8 = 5;
const TELL: u8 = 6;
const CANCEL: u8 = 7;
const CREDIT: u8 = 8;
const PING: u8 = 9;
const PONG: u8 = 10;
const BEGIN: u8 = 11;
const MORE: u8 = 12;

/// Maximum size of the type and length of a frame, in bytes.
const FRAME_HEAD_BYTES_MAX: usize = 1 + 5;
/// Maximum size of a frame without its payload, in bytes.
pub const FRAME_OVERHEAD_BYTES_MAX: usize = FRAME_HEAD_BYTES_MAX + 10 + 1 + 5 + 24;

impl<'a> Frame<'a> {
    /// Writes the frame: type (1 byte), length of the rest, the rest.
    pub fn put(&self, out: &mut Vec<u8>) {
        self.put_head(out, self.payload().len());
        out.extend_from_slice(self.payload());
    }

    /// Writes the frame without its payload, but with the payload's length. For payloads that are sent in parts without
    /// a copy.
    pub fn put_head(&self, out: &mut Vec<u8>, payload_bytes: usize) {
        out.push(self.kind());
        varint::put((self.field_bytes() + payload_bytes) as u64, out);
        self.put_fields(out);
    }

    /// The size of the whole frame in bytes.
    pub fn bytes(&self) -> usize {
        let body = self.field_bytes() + self.payload().len();
        1 + varint::encoded_bytes(body as u64) + body
    }

    /// The size of the fields between the head and the payload of the frame, in bytes.
    fn field_bytes(&self) -> usize {
        match self {
            Self::Ask {
                number,
                deadline_ms,
                trace,
                ..
            } => {
                let times = varint::encoded_bytes(u64::from(*deadline_ms));
                varint::encoded_bytes(*number) + 1 + times + trace_bytes(trace.as_ref())
            }
            Self::Tell { trace, .. } => 1 + trace_bytes(trace.as_ref()),
            Self::Answer { number, .. } | Self::Part { number, .. } | Self::Cancel { number } => {
                varint::encoded_bytes(*number)
            }
            Self::Refusal { number, .. } => varint::encoded_bytes(*number) + 2,
            Self::Credit { number, bytes } => {
                varint::encoded_bytes(*number) + varint::encoded_bytes(u64::from(*bytes))
            }
            Self::Ping { sent_us } => varint::encoded_bytes(*sent_us),
            Self::Pong { sent_us, .. } => varint::encoded_bytes(*sent_us) + 8,
            Self::Begin { total_bytes, .. } => varint::encoded_bytes(u64::from(*total_bytes)),
            Self::More { .. } => 0,
        }
    }

    fn payload(&self) -> &'a [u8] {
        match self {
            Self::Ask { payload, .. }
            | Self::Answer { payload, .. }
            | Self::Part { payload, .. }
            | Self::Tell { payload, .. } => payload,
            Self::Refusal { detail, .. } => detail.as_bytes(),
            Self::Begin { piece, .. } | Self::More { piece } => piece,
            Self::Cancel { .. } | Self::Credit { .. } | Self::Ping { .. } | Self::Pong { .. } => &[],
        }
    }

    fn kind(&self) -> u8 {
        let with =
            |kind: u8, trace: &Option<TraceContext>| kind | if trace.is_some() { HAS_TRACE } else { 0 };
        match self {
            Self::Ask {
                wants_parts, trace, ..
            } => with(if *wants_parts { ASK_FOR_PARTS } else { ASK }, trace),
            Self::Answer { .. } => ANSWER,
            Self::Refusal { .. } => REFUSAL,
            Self::Part { .. } => PART,
            Self::Tell { trace, .. } => with(TELL, trace),
            Self::Cancel { .. } => CANCEL,
            Self::Credit { .. } => CREDIT,
            Self::Ping { .. } => PING,
            Self::Pong { .. } => PONG,
            Self::Begin { .. } => BEGIN,
            Self::More { .. } => MORE,
        }
    }

    fn put_fields(&self, out: &mut Vec<u8>) {
        match self {
            Self::Ask {
                number,
                service,
                deadline_ms,
                trace,
                ..
            } => {
                varint::put(*number, out);
                out.push(*service);
                varint::put(u64::from(*deadline_ms), out);
                put_trace(trace.as_ref(), out);
            }
            Self::Answer { number, .. } | Self::Part { number, .. } | Self::Cancel { number } => {
                varint::put(*number, out);
            }
            Self::Refusal { number, code, .. } => {
                varint::put(*number, out);
                out.extend_from_slice(&code.to_le_bytes());
            }
            Self::Tell { service, trace, .. } => {
                out.push(*service);
                put_trace(trace.as_ref(), out);
            }
            Self::Credit { number, bytes } => {
                varint::put(*number, out);
                varint::put(u64::from(*bytes), out);
            }
            Self::Ping { sent_us } => varint::put(*sent_us, out),
            Self::Pong { sent_us, clock_us } => {
                varint::put(*sent_us, out);
                out.extend_from_slice(&clock_us.to_le_bytes());
            }
            Self::Begin { total_bytes, .. } => varint::put(u64::from(*total_bytes), out),
            Self::More { .. } => {}
        }
    }

    /// Reads the first frame. Returns the frame and the remaining bytes.
    ///
    /// # Errors
    /// If the bytes are not a valid frame.
    pub fn split(bytes: &'a [u8]) -> Result<(Self, &'a [u8]), FrameError> {
        let mut rest = Reader(bytes);
        let kind = rest.u8()?;
        let length = rest.varint_u32()? as usize;
        let body = rest.take(length)?;
        Ok((Self::read(kind, Reader(body))?, rest.0))
    }

    fn read(kind: u8, mut body: Reader<'a>) -> Result<Self, FrameError> {
        let has_trace = kind & HAS_TRACE != 0;
        let frame = match kind & KIND_MASK {
            kind @ (ASK | ASK_FOR_PARTS) => Self::Ask {
                number: body.varint()?,
                wants_parts: kind == ASK_FOR_PARTS,
                service: body.u8()?,
                deadline_ms: body.varint_u32()?,
                trace: body.trace(has_trace)?,
                payload: body.0,
            },
            ANSWER => Self::Answer {
                number: body.varint()?,
                payload: body.0,
            },
            REFUSAL => Self::Refusal {
                number: body.varint()?,
                code: body.u16()?,
                detail: std::str::from_utf8(body.0).map_err(|_| FrameError::Text)?,
            },
            PART => Self::Part {
                number: body.varint()?,
                payload: body.0,
            },
            TELL => Self::Tell {
                service: body.u8()?,
                trace: body.trace(has_trace)?,
                payload: body.0,
            },
            CANCEL => Self::Cancel {
                number: body.varint()?,
            },
            CREDIT => Self::Credit {
                number: body.varint()?,
                bytes: body.varint_u32()?,
            },
            PING => Self::Ping {
                sent_us: body.varint()?,
            },
            PONG => Self::Pong {
                sent_us: body.varint()?,
                clock_us: body.u64()?.cast_signed(),
            },
            BEGIN => Self::Begin {
                total_bytes: body.varint_u32()?,
                piece: body.0,
            },
            MORE => Self::More { piece: body.0 },
            other => return Err(FrameError::Kind(other)),
        };
        Ok(frame)
    }
}

fn put_trace(trace: Option<&TraceContext>, out: &mut Vec<u8>) {
    if let Some(trace) = trace {
        out.extend_from_slice(&trace.correlation_id.0.to_le_bytes());
        out.extend_from_slice(&trace.span.0.to_le_bytes());
    }
}

fn trace_bytes(trace: Option<&TraceContext>) -> usize {
    if trace.is_some() { 16 + 8 } else { 0 }
}

/// Iterates over the frames of a batch. Ends after the first error.
#[derive(Debug, Clone)]
pub struct Frames<'a>(&'a [u8]);

impl<'a> Iterator for Frames<'a> {
    type Item = Result<Frame<'a>, FrameError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.0.is_empty() {
            return None;
        }
        let split = Frame::split(self.0);
        self.0 = split.as_ref().map_or(&[], |(_, rest)| rest);
        Some(split.map(|(frame, _)| frame))
    }
}

/// Reads integers from the start of a slice.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Result<&'a [u8], FrameError> {
        let (taken, rest) = self.0.split_at_checked(length).ok_or(FrameError::Cut)?;
        self.0 = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], FrameError> {
        let (taken, rest) = self.0.split_first_chunk().ok_or(FrameError::Cut)?;
        self.0 = rest;
        Ok(*taken)
    }

    fn u8(&mut self) -> Result<u8, FrameError> {
        self.array().map(u8::from_le_bytes)
    }

    fn u16(&mut self) -> Result<u16, FrameError> {
        self.array().map(u16::from_le_bytes)
    }

    fn u64(&mut self) -> Result<u64, FrameError> {
        self.array().map(u64::from_le_bytes)
    }

    fn varint(&mut self) -> Result<u64, FrameError> {
        let (value, rest) = varint::read(self.0).map_err(|error| match error {
            VarintError::Cut => FrameError::Cut,
            VarintError::TooLarge => FrameError::Number,
        })?;
        self.0 = rest;
        Ok(value)
    }

    fn varint_u32(&mut self) -> Result<u32, FrameError> {
        u32::try_from(self.varint()?).map_err(|_| FrameError::Number)
    }

    fn trace(&mut self, is_there: bool) -> Result<Option<TraceContext>, FrameError> {
        if !is_there {
            return Ok(None);
        }
        Ok(Some(TraceContext {
            correlation_id: CorrelationId(self.array().map(u128::from_le_bytes)?),
            span: SpanId(self.u64()?),
        }))
    }
}

#[cfg(test)]
mod tests;
