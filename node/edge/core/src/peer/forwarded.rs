//! Forwarded requests that this node is processing. A node is removed from the cluster only after these requests have been
//! answered, because its removal closes the connections between the nodes.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use axum::{
    body::{Body, Bytes, HttpBody},
    response::Response,
};
use http::Method;
use http_body::{Frame, SizeHint};
use tokio::sync::watch;
use troupe_cluster::ClusterHandle;

/// The number of forwarded requests in progress. Only POST requests count: a GET can be repeated, and may be an endless stream.
#[derive(Debug, Clone, Default)]
pub struct ForwardedRequests(Arc<watch::Sender<usize>>);

impl ForwardedRequests {
    /// Lets the other nodes wait for the forwarded requests of this node.
    pub fn register(&self, cluster: &ClusterHandle) {
        let requests = self.clone();
        cluster.serve(troupe_cluster::FINISH_REQUESTS, move |(), context| {
            let mut in_progress = requests.0.subscribe();
            async move {
                let finished = in_progress.wait_for(|requests| *requests == 0);
                let in_time = tokio::time::timeout_at(context.deadline.instant(), finished).await;
                Ok(in_time.is_ok())
            }
        });
    }

    /// Counts a request until its response has been read in full or dropped.
    pub(crate) async fn count(&self, method: &Method, response: impl Future<Output = Response>) -> Response {
        if method != Method::POST {
            return response.await;
        }
        let counted = RequestGuard::new(&self.0);
        response.await.map(|body| {
            Body::new(CountedBody {
                body,
                _counted: counted,
            })
        })
    }
}

/// One request in progress.
#[derive(Debug)]
struct RequestGuard(Arc<watch::Sender<usize>>);

impl RequestGuard {
    fn new(requests: &Arc<watch::Sender<usize>>) -> Self {
        requests.send_modify(|requests| *requests += 1);
        Self(Arc::clone(requests))
    }
}

impl Drop for RequestGuard {
    fn drop(&mut self) {
        self.0
            .send_modify(|requests| *requests = requests.saturating_sub(1));
    }
}

/// The response body of a request in progress.
struct CountedBody {
    body: Body,
    _counted: RequestGuard,
}

impl HttpBody for CountedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
