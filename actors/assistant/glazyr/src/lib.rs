//! Reading the screens of people: a trait for the sources, and the connector that asks them.
//!
//! Callers get derived text, and a picture only on request. Each principal can read only its own screen. Passwords, elements that
//! the operator lists, and pages of other domains than permitted are never shown. One switch turns all of it off on every node.
//!
//! # Layout
//! - [`source`]: what every source is; [`cdp`]: a running Chromium; [`servers`]: registered MCP servers with tools that see, a
//!   Glazyr Viz among them; [`shared`]: pictures that people send
//! - [`reader`]: what is written in a picture: by the node's own models, or a Glazyr runtime
//! - [`observation`] → [`redaction`] → [`context`], with [`context::words`]: from the observation to the context. Pure
//! - [`payload`]: what tools that see answer; [`domains`]: whose pages are looked at. Pure
//! - [`state`], [`messages`], `joint`, `looking`, here: the connector; [`frames`]: pictures as blobs
//!
//! State: cached; what people send is replicated, pictures are local.

pub mod cdp;
pub mod context;
mod data_owner;
pub mod domains;
pub mod error;
pub mod frames;
mod joint;
mod looking;
pub mod messages;
pub mod observation;
pub mod payload;
pub mod reader;
pub mod redaction;
pub mod servers;
pub mod shared;
pub mod source;
pub mod state;

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use futures::future::BoxFuture;
use troupe_blobs::BlobService;
use troupe_protocol::access::Principal;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::id::NodeId;
use troupe_protocol::screen::ScreenContext;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use url::Url;

pub use domains::AllowedDomains;
pub use error::GlazyrError;
pub use messages::{GlazyrHandle, GlazyrMessage, ScreenPicture};
pub use observation::WantedParts;
pub use reader::PictureReader;
pub use source::{CaptureRequest, CaptureSource, SourceError};

use cdp::{CdpSource, Viewers};
use frames::FrameStore;
use joint::JointLooks;
use shared::SharedScreens;
use state::GlazyrState;
use troupe_outbound::http_client;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, Mailbox, Reply, System};
use troupe_store::{Store, StoreError};

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> Result<(), StoreError> {
    SharedScreens::new(store, Duration::ZERO);
    frames::open_tree(store).map(drop)
}

const MAILBOX_MESSAGES_MAX: u32 = 1_024;
/// How often pictures that are too old are looked for.
const SWEEP_INTERVAL: Duration = Duration::from_secs(30);

/// The interface of the connector for reading a screen.
pub trait ScreenReader: Send + Sync + 'static {
    /// The context of a screen, at most this old.
    fn look<'a>(
        &'a self,
        principal: &'a Principal,
        want: WantedParts,
        age_max: Duration,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<ScreenContext, Problem>>;
}

#[derive(Debug, Clone, Copy)]
pub struct NoScreen;

impl ScreenReader for NoScreen {
    fn look<'a>(
        &'a self,
        _: &'a Principal,
        _: WantedParts,
        _: Duration,
        _: Deadline,
    ) -> BoxFuture<'a, Result<ScreenContext, Problem>> {
        let problem = Problem::new(Code::ContextUnavailable, GlazyrError::NoSource.to_string());
        Box::pin(std::future::ready(Err(problem)))
    }
}

/// The operator's settings.
#[derive(Debug, Clone)]
pub struct GlazyrSettings {
    /// Whether this node looks at screens at all.
    pub is_on: bool,
    /// The domains whose pages may be read.
    pub domains: AllowedDomains,
    /// How long contexts, and pictures that people send, are kept.
    pub sent_age_max: Duration,
}

/// What the connector needs.
pub struct GlazyrServices {
    pub store: Store,
    /// Where pictures are kept.
    pub blobs: BlobService,
    /// The operator's settings.
    pub settings: GlazyrSettings,
    /// The sources, in the order in which they are asked. Pictures that people send come first.
    pub sources: Vec<Arc<dyn CaptureSource>>,
    pub reader: PictureReader,
    pub node: NodeId,
}

/// What handle and actor share.
pub(crate) struct ConnectorContext {
    settings: GlazyrSettings,
    domains: Arc<AllowedDomains>,
    sources: Vec<Arc<dyn CaptureSource>>,
    reader: PictureReader,
    screens: SharedScreens,
    frames: Arc<FrameStore>,
    node: NodeId,
    last_seq: AtomicU64,
}

/// The browser whose DevTools are at this address, for the principals that may use it.
///
/// # Errors
/// When no HTTP client can be made.
pub fn browser(address: Url, redacted: Vec<String>, viewers: Viewers) -> Result<CdpSource, String> {
    let client = http_client::for_address(&address)?;
    Ok(CdpSource::new(address, redacted, viewers, client))
}

/// The connector under this path, and the handle to it.
///
/// # Errors
/// When the store cannot be read.
pub fn child(
    system: &System,
    path: ActorPath,
    services: GlazyrServices,
) -> Result<(ChildSpec, GlazyrHandle), StoreError> {
    let screens = SharedScreens::new(&services.store, services.settings.sent_age_max);
    let mut sources: Vec<Arc<dyn CaptureSource>> = vec![Arc::new(screens.clone())];
    sources.extend(services.sources);
    let shared = Arc::new(ConnectorContext {
        domains: Arc::new(services.settings.domains.clone()),
        settings: services.settings,
        sources,
        reader: services.reader,
        screens,
        frames: FrameStore::open(&services.store, &services.blobs)?,
        node: services.node,
        last_seq: AtomicU64::new(0),
    });
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let handle = GlazyrHandle::new(mailbox.clone(), Arc::clone(&shared));
    let spec = ChildSpec::actor(mailbox, move || GlazyrConnector {
        shared: Arc::clone(&shared),
        state: GlazyrState::default(),
        looks: JointLooks::default(),
    });
    Ok((spec, handle))
}

struct GlazyrConnector {
    shared: Arc<ConnectorContext>,
    state: GlazyrState,
    looks: JointLooks,
}

impl Actor for GlazyrConnector {
    type Message = GlazyrMessage;
    const KIND: &'static str = "glazyr";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        // Pictures from before the restart have no context any more.
        self.shared.frames.keep_only(messages::is_sent).await?;
        ctx.send_after(SWEEP_INTERVAL, GlazyrMessage::SweepDue);
        Ok(())
    }

    async fn handle(&mut self, message: GlazyrMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            GlazyrMessage::ContextRequested {
                look,
                deadline,
                reply,
            } => self.look(*look, deadline, reply, ctx),
            GlazyrMessage::ContextReady {
                identity,
                context,
                reply,
            } => {
                self.state.end(identity, Ok(context.clone()));
                reply.send(Ok(context));
            }
            GlazyrMessage::ContextFailed {
                identity,
                error,
                reply,
            } => {
                let source = match &error {
                    GlazyrError::Source { source_name, .. } | GlazyrError::Late(source_name) => {
                        source_name.as_str()
                    }
                    _ => "none",
                };
                // Operators read the state, and the text of an error can quote the screen.
                let reason = troupe_protocol::error::Coded::code(&error).entry().title;
                self.state
                    .end(identity, Err((source.to_owned(), reason.to_owned())));
                reply.send(Err(error));
            }
            GlazyrMessage::PictureSent { identity, context } => self.state.remember(identity, context),
            GlazyrMessage::Newest { identity, reply } => {
                reply.send(self.state.newest(&identity).cloned().map(Box::new));
            }
            GlazyrMessage::Forget { identity, reply } => {
                self.state.forget(&identity);
                reply.send(());
            }
            GlazyrMessage::SweepDue => {
                let shared = Arc::clone(&self.shared);
                let oldest = clock::unix_ms() - shared.settings.sent_age_max.as_millis() as i64;
                let forgotten = self.state.forget_before(Timestamp::from_unix_ms(oldest));
                ctx.spawn_to_self("forget old screenshots", async move {
                    if let Err(error) = shared.sweep(&forgotten).await {
                        tracing::warn!(%error, "cannot delete old screenshots yet");
                    }
                    tokio::time::sleep(SWEEP_INTERVAL).await;
                    GlazyrMessage::SweepDue
                });
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        self.state.snapshot()
    }
}

type FinishedCapture = Reply<Result<Box<ScreenContext>, GlazyrError>>;

impl GlazyrConnector {
    fn look(
        &mut self,
        look: CaptureRequest,
        deadline: Deadline,
        mut reply: FinishedCapture,
        ctx: &Context<Self>,
    ) {
        let now = clock::now();
        let identity = look.principal.identity();
        if let Some(context) = self.state.fresh(&identity, look.want, look.max_age, now)
            && self.shared.check_switch().is_ok()
        {
            return reply.send(Ok(Box::new(context.clone())));
        }
        let joint = self.looks.join(&self.shared, look, now);
        let Some(joint) = joint else {
            return reply.send(Err(GlazyrError::Overloaded));
        };
        if !self.state.begin() {
            return reply.send(Err(GlazyrError::Overloaded));
        }
        ctx.spawn_to_self("look at a screen", async move {
            let looked = tokio::select! {
                looked = joint.until(deadline) => looked,
                () = reply.abandoned() => Err(GlazyrError::Cancelled),
            };
            match looked {
                Ok(context) => GlazyrMessage::ContextReady {
                    identity,
                    context,
                    reply,
                },
                Err(error) => GlazyrMessage::ContextFailed {
                    identity,
                    error,
                    reply,
                },
            }
        });
    }
}

#[cfg(test)]
mod tests;
