//! Files that are being written. A file gets the name of its blob only after it was synced, so a file under such a name is whole.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;

use troupe_store::{BlobId, Blobs, StoreError, files};

use crate::BlobService;

/// Many files are synced by several threads, so that the file system commits them together.
const SYNCING_THREADS_MAX: usize = 8;
const FILES_PER_THREAD_MIN: usize = 8;

/// A temporary file, which is removed when this is dropped. The store removes those of a killed node at its start.
pub(crate) struct UnfinishedFile {
    path: PathBuf,
}

impl UnfinishedFile {
    pub fn create(blobs: &Blobs) -> Result<(Self, File), StoreError> {
        let path = blobs.temporary_path();
        let file = files::begin_new(&path).map_err(|error| StoreError::file("write", &path, &error))?;
        Ok((Self { path }, file))
    }

    pub fn append(&self, file: &mut File, content: &[u8]) -> Result<(), StoreError> {
        file.write_all(content).map_err(|error| self.failed(&error))
    }

    /// The ID of what was written.
    pub fn id(&self) -> Result<BlobId, StoreError> {
        let id = File::open(&self.path).and_then(BlobId::of_reader);
        id.map_err(|error| StoreError::file("read", &self.path, &error))
    }

    fn sync(&self) -> Result<(), StoreError> {
        let file = File::options().write(true).open(&self.path);
        let synced = file.and_then(|file| file.sync_all());
        synced.map_err(|error| self.failed(&error))
    }

    fn failed(&self, error: &io::Error) -> StoreError {
        StoreError::file("write", &self.path, error)
    }
}

impl Drop for UnfinishedFile {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path); // after a rename there is none
    }
}

impl BlobService {
    /// Makes these files durable under the names of their blobs, which the caller has pinned. Blocks.
    ///
    /// It also waits for other commits, even without files: the caller may rely on a file that one of them has just renamed.
    pub(crate) fn commit(&self, written: &[(BlobId, UnfinishedFile)]) -> Result<(), StoreError> {
        sync_all(written)?;
        let _naming = self.0.naming.lock();
        let mut folders = BTreeSet::new();
        for (id, file) in written {
            let path = self.path(id);
            let folder = path.parent().unwrap_or(self.0.store.folder());
            if folders.insert(folder.to_owned()) {
                files::create_private_folder(folder)?;
            }
            fs::rename(&file.path, &path).map_err(|error| StoreError::file("write", &path, &error))?;
            self.0.usage.lock().damaged.remove(id);
        }
        folders.iter().try_for_each(|folder| files::sync_folder(folder))
    }
}

fn sync_all(written: &[(BlobId, UnfinishedFile)]) -> Result<(), StoreError> {
    let sync = |share: &[(BlobId, UnfinishedFile)]| share.iter().try_for_each(|(_, file)| file.sync());
    if written.len() <= FILES_PER_THREAD_MIN {
        return sync(written);
    }
    let files_per_thread = written.len().div_ceil(SYNCING_THREADS_MAX);
    std::thread::scope(|scope| {
        let mut threads = Vec::new();
        for share in written.chunks(files_per_thread.max(FILES_PER_THREAD_MIN)) {
            match std::thread::Builder::new().spawn_scoped(scope, move || sync(share)) {
                Ok(thread) => threads.push(thread),
                Err(_) => sync(share)?,
            }
        }
        for thread in threads {
            thread
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
        }
        Ok(())
    })
}
