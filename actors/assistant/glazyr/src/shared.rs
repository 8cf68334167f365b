//! Pictures of their screens that people chose to send (`screen-share`), and the switch for all of it.
//!
//! State: **replicated**: what is on a picture is known to every node; the picture itself is on the one that took it in.

use std::time::Duration;

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use troupe_protocol::access::Principal;
use troupe_protocol::id::NodeId;
use troupe_protocol::screen::{ScreenContext, ScreenSwitch};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{ReplicatedTree, Store, StoreError, WriteError};

use super::source::{CaptureRequest, CaptureResult, CaptureSource, SourceError};

/// The name of this source.
pub const NAME: &str = "screen-share";
const SCREENS_TREE: &str = "glazyr.screens";
const SWITCH_TREE: &str = "glazyr.switch";
const SCHEMA_VERSION: u16 = 1;
const SWITCH: &str = "switch";

const SCREENS_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);
const SWITCH_LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None);

/// A screen of which a principal sent a picture.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SharedScreen {
    /// What is on it.
    pub context: ScreenContext,
    /// The node that has the picture.
    pub node: NodeId,
}

/// The newest picture of each principal that sent one.
#[derive(Clone)]
pub struct SharedScreens {
    screens: ReplicatedTree<SharedScreen>,
    switch: ReplicatedTree<ScreenSwitch>,
    age_max: Duration,
}

impl SharedScreens {
    /// Those of this store; after so long they are forgotten.
    pub fn new(store: &Store, age_max: Duration) -> Self {
        Self {
            screens: store.replicated(SCREENS_TREE, SCHEMA_VERSION, SCREENS_LIFE_CYCLE),
            // Screens that were switched off must not count as on.
            switch: store
                .replicated(SWITCH_TREE, SCHEMA_VERSION, SWITCH_LIFE_CYCLE)
                .strict(),
            age_max,
        }
    }

    /// Whether screens are looked at at all.
    ///
    /// # Errors
    /// When the store fails.
    pub fn is_on(&self) -> Result<bool, StoreError> {
        Ok(self.switch.get(SWITCH)?.is_none_or(|switch| switch.on))
    }

    /// Has all nodes look at screens, or at none.
    ///
    /// # Errors
    /// When it cannot be written.
    pub async fn switch(&self, switch: ScreenSwitch) -> Result<(), WriteError> {
        self.switch.put(SWITCH, &switch).await
    }

    /// Keeps what was sent, instead of what was before.
    ///
    /// # Errors
    /// When it cannot be written.
    pub async fn put(&self, principal: &Principal, screen: &SharedScreen) -> Result<(), WriteError> {
        self.screens.put(&principal.identity(), screen).await
    }

    /// What this principal sent, if that is not too long ago.
    ///
    /// # Errors
    /// When the store fails.
    pub fn get(&self, principal: &Principal) -> Result<Option<SharedScreen>, StoreError> {
        let screen = self.screens.get(&principal.identity())?;
        Ok(screen.filter(|screen| self.is_fresh(screen)))
    }

    /// Forgets what this principal sent.
    ///
    /// # Errors
    /// When it cannot be written.
    pub async fn forget(&self, identity: &str) -> Result<(), WriteError> {
        match self.screens.get(identity)? {
            Some(_) => self.screens.remove(identity).await,
            None => Ok(()),
        }
    }

    /// Whether anything is known of this principal.
    pub fn has(&self, identity: &str) -> bool {
        // A read error does not mean that the record is gone.
        self.screens.get(identity).map_or(true, |screen| screen.is_some())
    }

    /// Whose pictures were sent too long ago.
    ///
    /// # Errors
    /// When the store fails.
    pub fn stale(&self) -> Result<Vec<String>, StoreError> {
        let screens = self.screens.scan_prefix("");
        let stale = screens.filter_map(|entry| match entry {
            Ok((_, screen)) if self.is_fresh(&screen) => None,
            Ok((identity, _)) => Some(Ok(identity)),
            Err(error) => Some(Err(error)),
        });
        stale.collect()
    }

    fn is_fresh(&self, screen: &SharedScreen) -> bool {
        let now: Timestamp = clock::now();
        let age_ms = now.unix_ms().saturating_sub(screen.context.captured_at.unix_ms());
        age_ms <= self.age_max.as_millis() as i64
    }
}

impl CaptureSource for SharedScreens {
    fn name(&self) -> &str {
        NAME
    }

    /// A picture that a principal sent counts as current until it expires, because the question is about it.
    fn serves(&self, look: &CaptureRequest) -> bool {
        self.get(&look.principal).is_ok_and(|screen| screen.is_some())
    }

    fn look<'a>(&'a self, look: &'a CaptureRequest) -> BoxFuture<'a, Result<CaptureResult, SourceError>> {
        Box::pin(async move {
            let screen = self.get(&look.principal);
            let screen = screen.map_err(|error| SourceError::Store(error.to_string()))?;
            let screen = screen
                .ok_or_else(|| SourceError::Nothing("you have not sent a screenshot recently".to_owned()))?;
            Ok(CaptureResult::Kept(Box::new(screen.context)))
        })
    }
}
