//! Looks that several callers share. Reading a large page may take longer than the interval between requests. All requests that
//! arrive during a reading share the next one. So readings follow each other, whatever the number of requests, and no caller gets
//! a context that is older than requested.
//!
//! A look is cancelled when its last caller is gone.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, Shared as SharedFuture, WeakShared};
use parking_lot::Mutex;
use troupe_protocol::screen::ScreenContext;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;

use super::observation::WantedParts;
use super::source::CaptureRequest;
use super::state::UnderWay;
use super::{ConnectorContext, GlazyrError};
use troupe_runtime::Deadline;

/// Concurrent looks, regardless of the number of callers; one more is refused.
const LOOKS_MAX: usize = 64;

type SharedCapture = BoxFuture<'static, Result<Box<ScreenContext>, GlazyrError>>;

/// The progress of a look.
#[derive(Default)]
pub(super) struct CaptureProgress {
    began: OnceLock<Timestamp>,
    asked: Mutex<Option<String>>,
}

impl CaptureProgress {
    /// This source is asked now.
    pub fn ask(&self, source: &str) {
        *self.asked.lock() = Some(source.to_owned());
    }
}

/// A look with one or more callers.
pub(super) struct JointLook {
    looking: SharedFuture<SharedCapture>,
    progress: Arc<CaptureProgress>,
}

impl JointLook {
    /// The result, if the look ends before the deadline.
    pub async fn until(self, deadline: Deadline) -> Result<Box<ScreenContext>, GlazyrError> {
        let looked = tokio::time::timeout_at(deadline.instant(), self.looking).await;
        looked.unwrap_or_else(|_| {
            let asked = self.progress.asked.lock().clone();
            Err(asked.map_or(GlazyrError::Waiting, GlazyrError::Late))
        })
    }
}

/// The newest look for each principal and want.
#[derive(Default)]
pub(super) struct JointLooks(HashMap<(String, WantedParts), LatestCapture>);

struct LatestCapture {
    looking: WeakShared<SharedCapture>,
    progress: Arc<CaptureProgress>,
    age_max: Duration,
    /// Lets one look run after the other.
    turn: Arc<tokio::sync::Mutex<()>>,
}

impl JointLooks {
    /// A look for this request: a shared one that is recent enough, or a new one. Nothing when too many looks are running.
    pub fn join(
        &mut self,
        shared: &Arc<ConnectorContext>,
        look: CaptureRequest,
        now: Timestamp,
    ) -> Option<JointLook> {
        self.0.retain(|_, newest| newest.looking.upgrade().is_some());
        let subject = (look.principal.identity(), look.want);
        let before = self.0.get(&subject);
        if let Some(joint) = before.and_then(|newest| newest.joined(look.max_age, now)) {
            return Some(joint);
        }
        if before.is_none() && self.0.len() >= LOOKS_MAX {
            return None;
        }
        let turn = before.map(|newest| Arc::clone(&newest.turn)).unwrap_or_default();
        let progress = Arc::new(CaptureProgress::default());
        let age_max = look.max_age;
        let looking = begin(Arc::clone(shared), look, Arc::clone(&turn), Arc::clone(&progress));
        let newest = LatestCapture {
            looking: looking.downgrade()?,
            progress: Arc::clone(&progress),
            age_max,
            turn,
        };
        self.0.insert(subject, newest);
        Some(JointLook { looking, progress })
    }
}

impl LatestCapture {
    fn joined(&self, age_max: Duration, now: Timestamp) -> Option<JointLook> {
        let under_way = UnderWay {
            began: self.progress.began.get().copied(),
            age_max: self.age_max,
        };
        let looking = self.looking.upgrade()?;
        if !under_way.does_for(age_max, now) {
            return None;
        }
        Some(JointLook {
            looking,
            progress: Arc::clone(&self.progress),
        })
    }
}

/// A look that begins when those before it have ended.
fn begin(
    shared: Arc<ConnectorContext>,
    look: CaptureRequest,
    turn: Arc<tokio::sync::Mutex<()>>,
    progress: Arc<CaptureProgress>,
) -> SharedFuture<SharedCapture> {
    let looking = async move {
        let _turn = turn.lock().await;
        let _ = progress.began.set(clock::now()); // it begins once
        shared.look(&look, &progress).await
    };
    looking.boxed().shared()
}
