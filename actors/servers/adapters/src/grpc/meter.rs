//! Counts the memory of a call's response while it arrives. All calls share one connection, so a response cannot wait for room.

use std::sync::Arc;
use std::task::{Context, Poll};

use futures::StreamExt;
use http::{Request, Response};
use http_body_util::{BodyStream, StreamBody};
use parking_lot::Mutex;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service};
use tonic::transport::{Channel, Error};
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
    fn counting(self, body: Body) -> Body {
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

/// A channel that counts its responses, if it has a meter.
pub(super) struct MeteredChannel {
    pub channel: Channel,
    pub meter: Option<ResponseMeter>,
}

impl Service<Request<Body>> for MeteredChannel {
    type Response = Response<Body>;
    type Error = Error;
    type Future = BoxFuture<Self::Response, Error>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
        self.channel.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let response = self.channel.call(request);
        let meter = self.meter.clone();
        Box::pin(async move {
            let response = response.await?;
            Ok(match meter {
                Some(meter) => response.map(|body| meter.counting(body)),
                None => response,
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::{BodyExt, Full};

    use super::*;

    #[tokio::test]
    async fn a_response_without_room_is_dropped() {
        let read = async |counted_bytes: usize| {
            let meter = ResponseMeter::new(BudgetHolder::named("ada"));
            let _ = meter.add(counted_bytes);
            let body = Body::new(Full::new(bytes::Bytes::from(vec![0; 1 << 20])));
            (
                meter.clone().counting(body).collect().await.is_ok(),
                meter.finish(),
            )
        };
        assert_eq!(read(0).await, (true, Ok(())));
        assert_eq!(read(8 << 30).await, (false, Err(ResultDropped)));
    }
}
