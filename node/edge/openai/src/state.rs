//! The state of the OpenAI API.

use std::ops::Deref;
use std::sync::Arc;

use tokio::sync::Semaphore;
use troupe_calls::Gateway;
use troupe_conversation::ConversationsHandle;
use troupe_documents::DocumentsHandle;
use troupe_edge::EdgeState;
use troupe_multimodal::speech::Speech;
use troupe_providers::meter::TokenMeter;
use troupe_registry::VirtualServersHandle;
use troupe_router::RouterHandle;
use troupe_runtime::OpaqueArc;
use troupe_runtime::fair_share::SharedBudget;

/// Maximum number of concurrent embedding requests; questions wait for the same model.
const EMBEDDINGS_AT_ONCE_MAX: usize = 2;
/// Memory for the audio of all realtime clients that is not transcribed yet: more than an hour.
const SOUND_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Shared by the handlers; cheap to clone.
#[derive(Clone)]
pub struct OpenAiState(OpaqueArc<OpenAiContext>);

/// See [`OpenAiState`].
pub struct OpenAiContext {
    pub edge: EdgeState,
    pub conversations: ConversationsHandle,
    pub documents: DocumentsHandle,
    pub router: RouterHandle,
    pub speech: Speech,
    /// Each is offered as a model.
    pub virtual_servers: VirtualServersHandle,
    /// Knows who may use them.
    pub gateway: Gateway,
    /// Counts the tokens of requests that go straight to a language model.
    pub meter: Arc<dyn TokenMeter>,
    pub budgets: SharedBudgets,
}

impl Deref for OpenAiState {
    type Target = OpenAiContext;

    fn deref(&self) -> &OpenAiContext {
        &self.0
    }
}

impl Deref for OpenAiContext {
    type Target = EdgeState;

    fn deref(&self) -> &EdgeState {
        &self.edge
    }
}

impl AsRef<EdgeState> for OpenAiState {
    fn as_ref(&self) -> &EdgeState {
        &self.edge
    }
}

impl OpenAiState {
    pub fn new(context: OpenAiContext) -> Self {
        Self(OpaqueArc::new(context))
    }
}

/// What all clients may use together.
pub struct SharedBudgets {
    /// Limits concurrent embedding requests.
    pub(crate) embeddings: Semaphore,
    /// The audio of realtime clients. Separate from the budget of bodies, because a client may speak for a long time.
    pub(crate) sound: SharedBudget,
}

impl Default for SharedBudgets {
    fn default() -> Self {
        Self {
            embeddings: Semaphore::new(EMBEDDINGS_AT_ONCE_MAX),
            sound: SharedBudget::new(SOUND_BYTES_MAX),
        }
    }
}
