//! The session of a legacy client, with all that is needed to create it again on another node.

use std::sync::Arc;

use http::HeaderValue;
use parking_lot::Mutex;

use super::line::ClientLine;

/// A session of a node.
#[derive(Debug, PartialEq, Eq)]
pub struct Session {
    pub id: HeaderValue,
    /// The revision that client and server agreed on.
    pub version: Option<HeaderValue>,
}

/// The session, and the messages that started it.
#[derive(Debug, Default)]
pub struct Sessions {
    kept: Mutex<SessionState>,
    /// Held while a session is created again, so that concurrent requests create only one.
    pub renewal: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct SessionState {
    current: Option<Arc<Session>>,
    initialize: Option<ClientLine>,
    initialized: Option<ClientLine>,
}

impl Sessions {
    pub fn current(&self) -> Option<Arc<Session>> {
        self.kept.lock().current.clone()
    }

    /// A node created a session in response to this line.
    pub fn begin(&self, initialize: &ClientLine, session: Session) {
        let mut kept = self.kept.lock();
        kept.current = Some(Arc::new(session));
        kept.initialize = Some(initialize.clone());
    }

    /// The client has sent its first message in the session.
    pub fn note_initialized(&self, line: &ClientLine) {
        self.kept.lock().initialized = Some(line.clone());
    }

    /// The lines that started the session.
    pub fn beginning(&self) -> Option<(ClientLine, Option<ClientLine>)> {
        let kept = self.kept.lock();
        Some((kept.initialize.clone()?, kept.initialized.clone()))
    }

    pub fn end(&self) -> Option<Arc<Session>> {
        self.kept.lock().current.take()
    }
}
