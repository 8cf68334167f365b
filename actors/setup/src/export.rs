//! The setup of the cluster as one file.

use troupe_protocol::access::AccessDefault;
use troupe_protocol::server::recipe::BUILTIN_CATALOG;
use troupe_protocol::setup::{AccessSetup, CatalogSetup, ExportedSetup, Setup};
use troupe_runtime::Deadline;
use troupe_runtime::try_blocking;
use troupe_store::replicated::WRITE_TIMEOUT;

use crate::{SetupError, Setups, difference, files, names, redaction};

impl Setups {
    /// # Errors
    /// When no majority is reachable, or the store cannot read.
    pub async fn export(&self) -> Result<ExportedSetup, SetupError> {
        self.parts
            .store
            .linearize(Deadline::within(WRITE_TIMEOUT))
            .await?;
        let mut draft = self.draft().await?;
        draft.directory.list_exceptions();
        let this = self.clone();
        try_blocking(move || {
            let mut setup = draft.export();
            let mut notes = Vec::new();
            for ((_, name), _) in this
                .stored_sources()?
                .iter()
                .filter(|(_, record)| record.waits_for_secrets)
            {
                setup
                    .servers
                    .entry(name.clone())
                    .and_modify(|server| server.enabled = None);
            }
            setup
                .access
                .take_if(|access| *access == AccessSetup::from(AccessDefault::for_admins()));
            setup
                .assistant
                .take_if(|assistant| *assistant == Default::default());
            let catalogs = this.parts.catalogs.export();
            // A new cluster would keep its own.
            if !catalogs.contains_key(BUILTIN_CATALOG) {
                setup
                    .catalogs
                    .insert(BUILTIN_CATALOG.to_owned(), CatalogSetup::of_builtin(false));
            }
            for (name, _) in catalogs.iter().filter(|(_, catalog)| catalog.is_none()) {
                notes.push(format!(
                    "the catalogue {name} is left out, because it was added as a file"
                ));
            }
            let objects = difference::objects_of(&setup);
            let mut names = names::KnownNames::new(objects.keys(), draft.directory.key_names());
            names.check(&setup, &Setup::default());
            for fault in &names.faults {
                notes.push(format!(
                    "{}: {}. Another cluster would refuse the file",
                    fault.path.join("."),
                    fault.text
                ));
            }
            Ok(ExportedSetup {
                text: files::text_of(redaction::masked(&setup, &mut notes))?,
                notes,
            })
        })
        .await
    }
}
