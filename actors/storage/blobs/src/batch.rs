//! Many blobs at once. Adding one does not wait for the disk, so it can run while a server is paused.

use std::collections::HashMap;

use troupe_store::BlobId;

use crate::unfinished::UnfinishedFile;
use crate::{BlobError, BlobPins, BlobService};

/// Blobs that become durable together. Dropping it leaves nothing behind. All methods block.
pub struct BlobBatch {
    service: BlobService,
    written: HashMap<BlobId, UnfinishedFile>,
    pins: BlobPins,
}

impl BlobBatch {
    pub(crate) fn new(service: BlobService) -> Self {
        Self {
            service,
            written: HashMap::new(),
            pins: BlobPins::default(),
        }
    }

    /// Pins the blob with this content, and writes it unless this node or this batch has it.
    ///
    /// # Errors
    /// When the write would use the disk's reserve, or fails.
    pub fn add(&mut self, content: &[u8]) -> Result<BlobId, BlobError> {
        let id = BlobId::of(content);
        if !self.reuse(&id) {
            let written = self.write(content);
            let file = written.map_err(|error| self.service.reserve().as_lack_of_space(error))?;
            self.written.insert(id.clone(), file);
        }
        Ok(id)
    }

    fn write(&self, content: &[u8]) -> Result<UnfinishedFile, BlobError> {
        self.service.reserve().check_space(content.len() as u64)?;
        let (unfinished, mut file) = UnfinishedFile::create(self.service.files())?;
        unfinished.append(&mut file, content)?;
        Ok(unfinished)
    }

    /// Pins a blob. Returns whether this node or this batch has it.
    pub fn reuse(&mut self, id: &BlobId) -> bool {
        self.pins.add(&self.service.0.usage, id);
        self.written.contains_key(id) || self.service.is_on_disk(id)
    }

    /// The number of blobs that this node did not have.
    pub fn new_count(&self) -> usize {
        self.written.len()
    }

    /// Makes all blobs durable. They stay while the pins are held.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn finish(self) -> Result<BlobPins, BlobError> {
        let written = Vec::from_iter(self.written);
        match self.service.commit(&written) {
            Ok(()) => Ok(self.pins),
            Err(error) => Err(self.service.reserve().as_lack_of_space(error.into())),
        }
    }
}
