//! Counts the memory of a call's response while it arrives. All calls share one connection, so a response cannot wait for room.

use std::sync::Arc;

use futures::StreamExt;
use http_body_util::{BodyStream, StreamBody};
use parking_lot::Mutex;
use tonic::Status;
use tonic::body::Body;
use troupe_runtime::fair_share::BudgetHolder;
use troupe_runtime::result_memory::{GrowingResult, ResultDropped};

/// `None` once the response was dropped or has ended.
#[derive(Clone)]
pub(super) struct ResponseMeter(Arc<Mutex<Option<GrowingResult>>>);

impl ResponseMeter {
    pub fn new(holder: BudgetHolder) -> Self {
        Self(Arc::new(Mutex::new(Some(GrowingResult::new(holder)))))
    }

    pub fn add(&self, bytes: usize) -> Result<(), Status> {
        let mut result = self.0.lock();
        result.take_if(|result| result.add(bytes).is_err());
        match *result {
            Some(_) => Ok(()),
            None => Err(Status::resource_exhausted(ResultDropped.to_string())),
        }
    }

    /// The same body, which fails when there is no room.
    pub fn counting(self, body: Body) -> Body {
        let frames = BodyStream::new(body).map(move |frame| {
            let frame = frame?;
            self.add(frame.data_ref().map_or(0, bytes::Bytes::len))?;
            Ok::<_, Status>(frame)
        });
        Body::new(StreamBody::new(frames))
    }

    /// Counts the response until its receiver has it.
    pub fn finish(self) -> Result<(), ResultDropped> {
        let result = self.0.lock().take();
        result.map(GrowingResult::finish).ok_or(ResultDropped)
    }
}
