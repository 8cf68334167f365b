//! The allow rules that share new servers. Each is written together with its server.

use std::collections::HashSet;

use troupe_protocol::access::{AccessRule, NewAccessRule, Principal, RuleCaller, RuleEffect};
use troupe_protocol::server::ServerName;
use troupe_registry::{AccompanyingRecords, RecordsByServer, RegistryError};
use troupe_runtime::clock;
use troupe_store::RecordBatch;

use super::state::UserDirectory;
use crate::access::{AccessError, AccessHandle};

impl AccessHandle {
    /// A rule for each server, so that one can be taken back alone.
    ///
    /// # Errors
    /// When a caller does not exist, or no further rule fits.
    pub fn rules_for_new_servers(
        &self,
        callers: Vec<RuleCaller>,
        by: &Principal,
    ) -> Result<AccompanyingRecords, AccessError> {
        let by = by.name.clone();
        // An installation takes minutes, so a mistake is reported before it.
        self.sharing_rule(&self.stored_directory()?, &callers, "*", &by)?;
        let access = self.clone();
        Ok(AccompanyingRecords::new(move |servers| {
            let rules = access.sharing_rules(servers, &callers, &by);
            rules.map_err(|error| RegistryError::store(&error))
        }))
    }

    fn stored_directory(&self) -> Result<UserDirectory, AccessError> {
        let mut directory = self.trees.directory.read()?;
        directory.capacity = self.trees.capacity;
        Ok(directory)
    }

    fn sharing_rules(
        &self,
        servers: Vec<ServerName>,
        callers: &[RuleCaller],
        by: &str,
    ) -> Result<RecordsByServer, AccessError> {
        let mut directory = self.stored_directory()?;
        let mut records = Vec::new();
        for server in servers {
            let rule = self.sharing_rule(&directory, callers, server.as_str(), by)?;
            let mut batch = RecordBatch::default();
            self.trees.directory.put_rule(&mut batch, &rule)?;
            directory.rules.insert(rule.id, rule);
            records.push((server, batch));
        }
        Ok(records)
    }

    fn sharing_rule(
        &self,
        directory: &UserDirectory,
        callers: &[RuleCaller],
        server: &str,
        by: &str,
    ) -> Result<AccessRule, AccessError> {
        let policy = self.policy().load();
        let key_names: HashSet<&str> = policy.keys().map(|key| key.name.as_str()).collect();
        let new = NewAccessRule::new(RuleEffect::Allow, callers.to_vec(), vec![server.to_owned()]);
        directory.new_rule(&new, &key_names, by, clock::now())
    }
}
