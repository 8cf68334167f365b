//! Catalogues as a setup has them. The leader reads a new source afterwards.

use std::collections::BTreeMap;

use troupe_protocol::server::ServerName;
use troupe_protocol::setup::CatalogSetup;
use troupe_store::{RecordBatch, ReplicatedTree};

use crate::source::RegistryReader;
use crate::{CatalogError, CatalogRecord, Catalogs, builtin_record};

impl Catalogs {
    /// All catalogues; `None` for a file.
    pub fn export(&self) -> BTreeMap<String, Option<CatalogSetup>> {
        self.all()
            .map(|(name, record)| (name.to_string(), record.setup()))
            .collect()
    }

    /// The stored records.
    pub fn tree(&self) -> ReplicatedTree<CatalogRecord> {
        self.records.clone()
    }

    /// The record that a setup asks for: `known` if its source stays, `None` for no catalogue.
    pub fn record_of(
        &self,
        name: &ServerName,
        wanted: &CatalogSetup,
        known: Option<CatalogRecord>,
    ) -> Result<Option<CatalogRecord>, CatalogError> {
        let record = match wanted.builtin {
            None => CatalogRecord {
                error: Some("not read yet".to_owned()),
                ..CatalogRecord::new(Some(RegistryReader::new(&wanted.url, wanted.headers.clone())?))
            },
            Some(_) if !wanted.url.is_empty() || !wanted.headers.is_empty() => {
                return Err(CatalogError::Invalid(
                    "set either `url`, with any `headers`, or `builtin`".to_owned(),
                ));
            }
            Some(true) => builtin_record(name)?,
            Some(false) => return Ok(known.filter(|known| !known.is_builtin)),
        };
        let same =
            known.filter(|known| known.source == record.source && known.is_builtin == record.is_builtin);
        Ok(same.or(Some(record)))
    }

    /// Removes a catalogue with its requests. Servers that were installed from it stay.
    pub fn remove_into(&self, batch: &mut RecordBatch, name: &str) {
        self.records.remove_into(batch, name);
        self.requests.remove_into(batch, name);
    }
}

impl CatalogRecord {
    /// `None` for a file.
    pub fn setup(&self) -> Option<CatalogSetup> {
        if self.is_builtin {
            return Some(CatalogSetup::of_builtin(true));
        }
        let source = self.source.as_ref()?;
        Some(CatalogSetup {
            url: source.url.clone(),
            headers: source
                .headers
                .iter()
                .map(|(name, value)| (name.clone(), value.as_str().into()))
                .collect(),
            builtin: None,
        })
    }
}
