//! One look: asks the sources in their order and converts the observation into a context.

use std::sync::atomic::Ordering;
use std::time::Instant;

use troupe_protocol::access::Principal;
use troupe_protocol::screen::ScreenContext;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_store::WriteError;

use super::context::{self, Capture};
use super::joint::CaptureProgress;
use super::observation::Observation;
use super::source::{CaptureRequest, CaptureResult, SourceError};
use super::{ConnectorContext, GlazyrError};

/// … and those of pictures that were taken with this.
pub(crate) const TAKEN: &str = "taken/";

/// Keys of pictures that people sent begin with this.
pub(crate) const SENT: &str = "sent/";

impl ConnectorContext {
    /// Whether this node looks at screens.
    pub fn check_switch(&self) -> Result<(), GlazyrError> {
        if !self.settings.is_on {
            return Err(GlazyrError::SwitchedOff(
                "on this node. Administrators can set glazyr.on to true in cluster.toml",
            ));
        }
        if self.screens.is_on()? {
            Ok(())
        } else {
            Err(GlazyrError::SwitchedOff(
                "on all nodes. Operators can turn screen reading on with `troupe screen on`",
            ))
        }
    }

    /// The number of the next context.
    pub fn next_seq(&self) -> u64 {
        self.last_seq.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Asks the sources, one after the other, until one has seen something. If none has, the first says why.
    pub(super) async fn look(
        &self,
        look: &CaptureRequest,
        progress: &CaptureProgress,
    ) -> Result<Box<ScreenContext>, GlazyrError> {
        self.check_switch()?;
        let mut failed = None;
        for source in self.sources.iter().filter(|source| source.serves(look)) {
            progress.ask(source.name());
            let began = Instant::now();
            let looking = async {
                let sighting = source.look(look).await?;
                self.context(sighting, look, began).await
            };
            let looked = match looking.await {
                Ok(context) => {
                    self.check_switch()?; // it may have been turned meanwhile
                    return Ok(context);
                }
                Err(LookFailure::Source(SourceError::Absent)) => continue,
                Err(LookFailure::Source(error)) => GlazyrError::Source {
                    source_name: source.name().to_owned(),
                    error,
                },
                Err(LookFailure::Other(error)) => error,
            };
            failed.get_or_insert(looked);
        }
        Err(failed.unwrap_or(GlazyrError::NoSource))
    }

    async fn context(
        &self,
        sighting: CaptureResult,
        look: &CaptureRequest,
        began: Instant,
    ) -> Result<Box<ScreenContext>, LookFailure> {
        let (source, mut seen, captured_at) = match sighting {
            CaptureResult::Kept(context) => return Ok(context),
            CaptureResult::New {
                source,
                seen,
                captured_at,
            } => (source, seen, captured_at),
        };
        if let Some(url) = seen.url.as_deref().filter(|url| !look.domains.allow(url)) {
            return Err(LookFailure::Source(SourceError::refused(url)));
        }
        let now: Timestamp = clock::now();
        let age_ms = now.unix_ms().saturating_sub(captured_at.unix_ms()).max(0) as u64;
        // Both times are rounded to milliseconds, so their difference may be one too large.
        let age_ms_max = look.max_age.saturating_add(began.elapsed()).as_millis() as u64 + 1;
        if age_ms > age_ms_max {
            return Err(LookFailure::Source(SourceError::Stale { age_ms, age_ms_max }));
        }
        if look.want.ocr || (seen.parts.is_empty() && seen.picture.is_some()) {
            self.reader.read(&mut seen).await;
            if let Some(reason) = seen.unread.take_if(|_| seen.parts.is_empty() && !look.want.frame) {
                return Err(LookFailure::Source(SourceError::Unread(reason)));
            }
        }
        let frame = match seen.picture.take() {
            Some(picture) if look.want.frame => {
                let key = frame_key(&look.principal, false);
                let kept = self.frames.keep(&key, &picture).await;
                Some(kept.map_err(|error| LookFailure::Other(error.into()))?)
            }
            _ => None,
        };
        Ok(Box::new(made(
            *seen,
            self.next_seq(),
            source,
            captured_at,
            began,
            frame,
        )))
    }

    /// Forgets pictures that were sent too long ago, and those that were taken for these principals.
    pub async fn sweep(&self, forgotten: &[String]) -> Result<(), WriteError> {
        for identity in forgotten {
            self.frames.forget(&format!("{TAKEN}{identity}")).await?;
        }
        for identity in self.screens.stale()? {
            self.screens.forget(&identity).await?;
        }
        let known = |key: &str| key.strip_prefix(SENT).map(|identity| self.screens.has(identity));
        Ok(self.frames.keep_only(|key| known(key).unwrap_or(true)).await?)
    }
}

/// Why a look failed.
enum LookFailure {
    Source(SourceError),
    Other(GlazyrError),
}

impl From<SourceError> for LookFailure {
    fn from(error: SourceError) -> Self {
        Self::Source(error)
    }
}

/// The context of an observation.
pub(super) fn made(
    seen: Observation,
    seq: u64,
    source: String,
    captured_at: Timestamp,
    began: Instant,
    frame: Option<troupe_protocol::screen::ScreenFrame>,
) -> ScreenContext {
    let capture = Capture {
        source,
        seq,
        captured_at,
        latency_measured_ms: began.elapsed().as_millis() as u64,
        frame,
    };
    context::of(seen, capture)
}

/// The key under which a principal's picture is kept: one that was sent, or one that was taken.
pub(crate) fn frame_key(principal: &Principal, is_sent: bool) -> String {
    format!("{}{}", if is_sent { SENT } else { TAKEN }, principal.identity())
}
