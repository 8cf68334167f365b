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
    stored: Mutex<SessionState>,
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
        self.stored.lock().current.clone()
    }

    /// A node created a session in response to this line.
    pub fn begin(&self, initialize: &ClientLine, session: Session) {
        let mut stored = self.stored.lock();
        stored.current = Some(Arc::new(session));
        stored.initialize = Some(initialize.clone());
    }

    /// The client has sent its first message in the session.
    pub fn note_initialized(&self, line: &ClientLine) {
        self.stored.lock().initialized = Some(line.clone());
    }

    /// The lines that started the session.
    pub fn beginning(&self) -> Option<(ClientLine, Option<ClientLine>)> {
        let stored = self.stored.lock();
        Some((stored.initialize.clone()?, stored.initialized.clone()))
    }

    pub fn end(&self) -> Option<Arc<Session>> {
        self.stored.lock().current.take()
    }
}
