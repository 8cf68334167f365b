//! The parts of [`DocumentsHandle`], one for each job.

use crate::finding::DocumentSearcher;
use crate::handle::DocumentsHandle;
use crate::handle::sync::FolderSyncs;
use crate::handle::upload::DocumentWriter;
use crate::querying::DocumentTables;
use crate::querying::result_tables::ResultQueries;

impl DocumentsHandle {
    pub fn searcher(&self) -> DocumentSearcher<'_> {
        DocumentSearcher { documents: self }
    }

    pub fn syncs(&self) -> FolderSyncs<'_> {
        FolderSyncs { documents: self }
    }

    pub fn writer(&self) -> DocumentWriter<'_> {
        DocumentWriter { documents: self }
    }

    pub fn tables(&self) -> DocumentTables<'_> {
        DocumentTables { documents: self }
    }

    pub fn result_queries(&self) -> ResultQueries<'_> {
        ResultQueries { shared: &self.shared }
    }
}
