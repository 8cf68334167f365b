//! Catalogues as a setup has them. The leader reads a new source afterwards.

use std::collections::BTreeMap;

use troupe_protocol::server::ServerName;
use troupe_protocol::setup::CatalogSetup;
use troupe_store::{BlobId, RecordBatch};

use crate::source::Source;
use crate::{CatalogError, CatalogRecord, Catalogs, now};

impl Catalogs {
    /// All catalogues; `None` for a file.
    pub fn export(&self) -> BTreeMap<String, Option<CatalogSetup>> {
        self.all()
            .map(|(name, record)| (name.to_string(), record.source.as_ref().map(setup_of)))
            .collect()
    }

    /// Returns the catalogue as it is stored.
    pub fn put_into(
        &self,
        batch: &mut RecordBatch,
        name: &ServerName,
        wanted: &CatalogSetup,
    ) -> Result<CatalogSetup, CatalogError> {
        let source = Source::new(&wanted.url, wanted.headers.clone())?;
        let stored = setup_of(&source);
        if self
            .records
            .get(name.as_str())?
            .is_none_or(|known| known.source.as_ref() != Some(&source))
        {
            let record = CatalogRecord {
                // No node has a file with this content.
                copy: BlobId::of(source.url.as_bytes()),
                source: Some(source),
                entries: 0,
                skipped: 0,
                skipped_reason: None,
                refreshed_at: now(),
                error: Some("not read yet".to_owned()),
            };
            self.records.put_into(batch, name.as_str(), &record)?;
        }
        Ok(stored)
    }

    pub fn remove_into(&self, batch: &mut RecordBatch, name: &str) {
        self.records.remove_into(batch, name);
        for key in self.requests.keys_with_prefix(&format!("{name}/")).flatten() {
            self.requests.remove_into(batch, &key);
        }
    }
}

fn setup_of(source: &Source) -> CatalogSetup {
    CatalogSetup {
        url: source.url.clone(),
        headers: source
            .headers
            .iter()
            .map(|(name, value)| (name.clone(), value.as_str().into()))
            .collect(),
    }
}
