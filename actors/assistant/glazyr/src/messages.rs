//! The messages of the connector, and the handle to it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::BoxFuture;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Problem;
use troupe_protocol::id::NodeId;
use troupe_protocol::screen::{ScreenContext, ScreenFrame, ScreenSwitch};
use troupe_runtime::clock;

use super::looking::made;
use super::observation::{Observation, Picture, WantedParts};
use super::shared::{self, SharedScreen};
use super::source::{CaptureRequest, SourceError};
use super::{ConnectorContext, FinishedCapture, GlazyrError, ScreenReader};
use crate::looking::SENT;
use crate::looking::frame_key;
use troupe_runtime::{Deadline, Mailbox, Reply};

/// Extra time for the answer after the deadline of the look.
const GRACE: Duration = Duration::from_millis(500);
/// Timeout for reading the connector's state.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// The messages of the connector.
#[derive(strum::IntoStaticStr)]
pub enum GlazyrMessage {
    /// A principal requests a context of its own screen.
    ContextRequested {
        /// Who, and what is wanted.
        look: Box<CaptureRequest>,
        /// Until when.
        deadline: Deadline,
        reply: FinishedCapture,
    },
    /// A look has ended with a context; the connector's own.
    ContextReady {
        identity: String,
        context: Box<ScreenContext>,
        /// Who waits for it.
        reply: FinishedCapture,
    },
    /// A look has ended without; the connector's own.
    ContextFailed {
        identity: String,
        error: GlazyrError,
        /// Who waits for it.
        reply: FinishedCapture,
    },
    /// A principal has sent a picture.
    PictureSent {
        identity: String,
        /// What is on it.
        context: Box<ScreenContext>,
    },
    /// The newest context that is remembered.
    Newest {
        identity: String,
        reply: Reply<Option<Box<ScreenContext>>>,
    },
    /// Forget what is remembered.
    Forget {
        identity: String,
        /// Answered when it is.
        reply: Reply<()>,
    },
    /// Pictures may have become too old.
    SweepDue,
}

/// A picture of a screen that a principal sends.
#[derive(Debug, Clone, Default)]
pub struct ScreenPicture {
    /// The file: JPEG or PNG.
    pub bytes: Bytes,
    /// The title of the window or page.
    pub title: String,
    /// Its address, if it is a page.
    pub url: Option<String>,
}

/// Where a picture is.
#[derive(Debug, Clone, PartialEq)]
pub enum FramePlace {
    Here {
        bytes: Bytes,
        /// `image/jpeg` or `image/png`.
        media_type: String,
    },
    At(NodeId),
}

/// Whether it is the key of a picture that was sent.
pub(super) fn is_sent(key: &str) -> bool {
    key.starts_with(SENT)
}

/// The handle for reading screens. Each principal reads only its own. Cheap to clone.
#[derive(Clone)]
pub struct GlazyrHandle {
    mailbox: Mailbox<GlazyrMessage>,
    shared: Arc<ConnectorContext>,
}

impl GlazyrHandle {
    pub(super) fn new(mailbox: Mailbox<GlazyrMessage>, shared: Arc<ConnectorContext>) -> Self {
        Self { mailbox, shared }
    }

    /// Returns the handle while the node runs. It does not keep the sources of screens, and with them the store, alive.
    pub fn downgrade(&self) -> impl Fn() -> Option<Self> + Send + Sync + use<> {
        let mailbox = self.mailbox.clone();
        let shared = Arc::downgrade(&self.shared);
        move || Some(Self::new(mailbox.clone(), shared.upgrade()?))
    }

    /// Whether screen reading is on, and a source can read this principal's screen.
    pub fn has_source(&self, principal: &Principal) -> bool {
        let look = CaptureRequest {
            principal: principal.clone(),
            want: WantedParts::WORDS,
            max_age: Duration::ZERO,
            domains: Arc::clone(&self.shared.domains),
        };
        self.shared.check_switch().is_ok() && self.shared.sources.iter().any(|source| source.serves(&look))
    }

    /// The context of this principal's screen, at most this old.
    ///
    /// # Errors
    /// When no source can read the screen, is permitted to, or answers in time.
    pub async fn look(
        &self,
        principal: &Principal,
        want: WantedParts,
        max_age: Duration,
        deadline: Deadline,
    ) -> Result<ScreenContext, GlazyrError> {
        let look = CaptureRequest {
            principal: principal.clone(),
            want,
            max_age,
            domains: Arc::clone(&self.shared.domains),
        };
        let ask = |reply| GlazyrMessage::ContextRequested {
            look: Box::new(look),
            deadline,
            reply,
        };
        let within = Deadline::at(deadline.instant() + GRACE);
        Ok(*self.mailbox.ask(ask, within).await??)
    }

    /// Accepts a picture that a principal sends of its own screen. The picture is read and replaces the previous one.
    ///
    /// # Errors
    /// When screen reading is off, the page's domain is not permitted, the file is not a picture, or storing fails.
    pub async fn send(
        &self,
        principal: &Principal,
        sent: ScreenPicture,
    ) -> Result<ScreenContext, GlazyrError> {
        let shared = &self.shared;
        shared.check_switch()?;
        if let Some(url) = sent.url.as_deref().filter(|url| !shared.domains.allow(url)) {
            return Err(GlazyrError::Source {
                source_name: shared::NAME.to_owned(),
                error: SourceError::refused(url),
            });
        }
        let began = Instant::now();
        let captured_at = clock::now();
        let picture = Picture::of(sent.bytes).ok_or(GlazyrError::NoPicture)?;
        let mut seen = Observation {
            url: sent.url,
            title: sent.title,
            picture: Some(picture.clone()),
            ..Observation::default()
        };
        shared.reader.read(&mut seen).await;
        let frame = shared.frames.keep(&frame_key(principal, true), &picture).await?;
        let source = shared::NAME.to_owned();
        let context = made(seen, shared.next_seq(), source, captured_at, began, Some(frame));
        let screen = SharedScreen {
            context: context.clone(),
            node: shared.node,
        };
        shared.screens.put(principal, &screen).await?;
        // A refusal is on record as a dead letter; it is found in the store as well.
        let _ = self.mailbox.tell(GlazyrMessage::PictureSent {
            identity: principal.identity(),
            context: Box::new(context.clone()),
        });
        Ok(context)
    }

    /// The newest context of this principal: one that this node has taken, or a picture that was sent to any.
    ///
    /// # Errors
    /// When there is none, or screen reading is off.
    pub async fn newest(&self, principal: &Principal) -> Result<ScreenContext, GlazyrError> {
        self.known(principal)
            .await?
            .into_iter()
            .next()
            .ok_or(GlazyrError::NothingYet)
    }

    /// What is known of this principal's screen, the newest first.
    async fn known(&self, principal: &Principal) -> Result<Vec<ScreenContext>, GlazyrError> {
        self.shared.check_switch()?;
        let identity = principal.identity();
        let ask = |reply| GlazyrMessage::Newest { identity, reply };
        let taken = self.mailbox.ask(ask, Deadline::within(ANSWER_TIMEOUT)).await?;
        let taken = taken
            .filter(|context| context.source != shared::NAME)
            .map(|context| *context);
        let sent = self.shared.screens.get(principal)?.map(|screen| screen.context);
        let mut known: Vec<ScreenContext> = taken.into_iter().chain(sent).collect();
        known.sort_by_key(|context| std::cmp::Reverse(context.captured_at));
        Ok(known)
    }

    /// The newest picture.
    ///
    /// # Errors
    /// When there is none, or screen reading is off.
    pub async fn frame(&self, principal: &Principal) -> Result<FramePlace, GlazyrError> {
        let known = self.known(principal).await?;
        let frame = known.into_iter().find_map(|context| context.frame);
        self.place_of(&frame.ok_or(GlazyrError::NothingYet)?, principal)
            .await
    }

    /// The picture of one of this principal's contexts.
    async fn place_of(&self, frame: &ScreenFrame, principal: &Principal) -> Result<FramePlace, GlazyrError> {
        if let Some(bytes) = self.shared.frames.read(frame).await? {
            return Ok(FramePlace::Here {
                bytes,
                media_type: frame.media_type.clone(),
            });
        }
        let sent = self.shared.screens.get(principal)?;
        match sent
            .map(|screen| screen.node)
            .filter(|node| *node != self.shared.node)
        {
            Some(node) => Ok(FramePlace::At(node)),
            None => Err(GlazyrError::NothingYet),
        }
    }

    /// The content of that picture, from whichever node has it.
    pub async fn content_of(
        &self,
        frame: &ScreenFrame,
        principal: &Principal,
        deadline: Deadline,
    ) -> Option<Bytes> {
        match self.place_of(frame, principal).await.ok()? {
            FramePlace::Here { bytes, .. } => Some(bytes),
            FramePlace::At(node) => self.shared.frames.read_at(node, frame, deadline).await,
        }
    }

    /// Forgets all that is known of this principal's screen.
    ///
    /// # Errors
    /// When it cannot be removed.
    pub async fn forget(&self, principal: &Principal) -> Result<(), GlazyrError> {
        let identity = principal.identity();
        self.shared.screens.forget(&identity).await?;
        for is_sent in [true, false] {
            self.shared.frames.forget(&frame_key(principal, is_sent)).await?;
        }
        self.shared.frames.blobs.sweep_now().await;
        let ask = |reply| GlazyrMessage::Forget { identity, reply };
        Ok(self.mailbox.ask(ask, Deadline::within(ANSWER_TIMEOUT)).await?)
    }

    /// Whether screen reading is on.
    ///
    /// # Errors
    /// When the store fails.
    pub fn switch(&self) -> Result<ScreenSwitch, GlazyrError> {
        let on = self.shared.settings.is_on && self.shared.screens.is_on()?;
        Ok(ScreenSwitch { on })
    }

    /// Switches screen reading on or off for all nodes. Nodes whose configuration forbids it stay off.
    ///
    /// # Errors
    /// When it cannot be written.
    pub async fn set_switch(&self, switch: ScreenSwitch) -> Result<ScreenSwitch, GlazyrError> {
        self.shared.screens.switch(switch).await?;
        self.switch()
    }
}

impl ScreenReader for GlazyrHandle {
    fn look<'a>(
        &'a self,
        principal: &'a Principal,
        want: WantedParts,
        age_max: Duration,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<ScreenContext, Problem>> {
        Box::pin(async move {
            let looked = self.look(principal, want, age_max, deadline).await;
            looked.map_err(|error| Problem::from(&error))
        })
    }
}
