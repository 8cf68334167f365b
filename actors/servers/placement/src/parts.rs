//! The parts of [`PlacementContext`], one for each job.

use crate::context::PlacementContext;
use crate::home::acquire::FilesAcquirer;
use crate::home::answers::AnswerGuard;
use crate::home::backup::HomeBackups;
use crate::home::copy::HomeCopier;
use crate::home::erase::HomeEraser;
use crate::home::handover::HomeHandover;
use crate::home::newest::VersionKeeper;
use crate::home::revert::HomeReverter;
use crate::home::transfer::CopyStore;
use crate::home::whole_archives::WholeArchives;
use crate::moves::ServerMover;
use crate::peers::PeerResponder;
use crate::reconciler::LocalReconciler;
use crate::report::PlacementReporter;
use crate::wire::PeerRequester;

impl PlacementContext {
    pub fn acquirer(&self) -> FilesAcquirer<'_> {
        FilesAcquirer { context: self }
    }

    pub fn answers(&self) -> AnswerGuard<'_> {
        AnswerGuard { context: self }
    }

    pub fn keeper(&self) -> VersionKeeper<'_> {
        VersionKeeper { context: self }
    }

    pub fn backups(&self) -> HomeBackups<'_> {
        HomeBackups { context: self }
    }

    pub fn copier(&self) -> HomeCopier<'_> {
        HomeCopier { context: self }
    }

    pub fn eraser(&self) -> HomeEraser<'_> {
        HomeEraser { context: self }
    }

    pub fn handover(&self) -> HomeHandover<'_> {
        HomeHandover { context: self }
    }

    pub fn reverter(&self) -> HomeReverter<'_> {
        HomeReverter { context: self }
    }

    pub fn copies(&self) -> CopyStore<'_> {
        CopyStore { context: self }
    }

    pub fn archives(&self) -> WholeArchives<'_> {
        WholeArchives { context: self }
    }

    pub fn mover(&self) -> ServerMover<'_> {
        ServerMover { context: self }
    }

    pub fn responder(&self) -> PeerResponder<'_> {
        PeerResponder { context: self }
    }

    pub fn reconciler(&self) -> LocalReconciler<'_> {
        LocalReconciler { context: self }
    }

    pub fn reporter(&self) -> PlacementReporter<'_> {
        PlacementReporter { context: self }
    }

    pub fn peers(&self) -> PeerRequester<'_> {
        PeerRequester {
            cluster: &self.cluster,
        }
    }
}
