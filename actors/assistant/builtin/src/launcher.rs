//! Limits the scripts that run at the same time.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use troupe_protocol::access::Principal;

/// Scripts that run at the same time, on a node and for one caller. Others wait for a while.
pub(crate) const SCRIPTS_MAX: usize = 16;

pub(crate) const SCRIPTS_OF_CALLER_MAX: usize = 4;
/// Processes that wait for their changes. Further scripts run again from their beginning instead.
const SUSPENDED_MAX: usize = 16;

/// Starts scripts. Cheap to clone.
#[derive(Clone)]
pub struct ScriptLauncher {
    pub(crate) program: PathBuf,
    places: Arc<Semaphore>,
    suspended: Arc<Semaphore>,
    /// By the identities of the callers that have scripts.
    places_of_callers: Arc<Mutex<HashMap<String, Weak<Semaphore>>>>,
}

impl ScriptLauncher {
    /// `program` understands the hidden command that runs a script.
    pub fn new(program: PathBuf) -> Self {
        Self {
            program,
            places: Arc::new(Semaphore::new(SCRIPTS_MAX)),
            suspended: Arc::new(Semaphore::new(SUSPENDED_MAX)),
            places_of_callers: Arc::default(),
        }
    }

    pub(crate) async fn place(&self, principal: &Principal) -> Option<[OwnedSemaphorePermit; 2]> {
        let of_caller = self.places_of(principal).acquire_owned().await.ok()?;
        Some([of_caller, Arc::clone(&self.places).acquire_owned().await.ok()?])
    }

    pub(crate) fn permit_to_wait(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.suspended).try_acquire_owned().ok()
    }

    fn places_of(&self, principal: &Principal) -> Arc<Semaphore> {
        let mut callers = self.places_of_callers.lock();
        callers.retain(|_, places| places.strong_count() > 0);
        let known = callers.entry(principal.identity()).or_default();
        let places = known.upgrade();
        let places = places.unwrap_or_else(|| Arc::new(Semaphore::new(SCRIPTS_OF_CALLER_MAX)));
        *known = Arc::downgrade(&places);
        places
    }
}
