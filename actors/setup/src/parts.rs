//! The parts of [`Setups`], one for each job.

use crate::Setups;
use crate::dependents::DependentObjects;
use crate::kinds::command::ObjectCommands;
use crate::plan::SetupPlanner;
use crate::progress::ServerRollout;

impl Setups {
    pub fn dependents(&self) -> DependentObjects<'_> {
        DependentObjects { setups: self }
    }

    pub fn objects(&self) -> ObjectCommands<'_> {
        ObjectCommands { setups: self }
    }

    pub(crate) fn planner(&self) -> SetupPlanner<'_> {
        SetupPlanner { setups: self }
    }

    pub fn rollout(&self) -> ServerRollout<'_> {
        ServerRollout { setups: self }
    }
}
