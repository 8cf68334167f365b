//! The changes of access rules, and of the default for new servers, in a draft.

use troupe_protocol::access::{AccessRule, NewAccessRule, RuleCaller};
use troupe_protocol::setup::AccessSetup;
use troupe_runtime::clock;

use super::DirectoryDraft;
use crate::access::AccessError;
use crate::access::directory::state::opening;

impl DirectoryDraft {
    /// Stores the default, if the setup has one, and keeps the servers closed that have lost one of the `former` rules. The last
    /// step of a draft.
    pub fn put_default(
        &mut self,
        new: Option<&AccessSetup>,
        former: &[AccessRule],
    ) -> Result<(), AccessError> {
        let directory = self.state.directory();
        let before: Vec<&AccessRule> = former.iter().collect();
        let after = directory.all_rules();
        let mut defaults = directory.default.clone();
        let kept_closed = defaults.follow_rules(&before, &after, &self.former_servers);
        if let Some(new) = new {
            // The next apply of the same files would open it.
            let is_listed = |server: &&String| new.closed && new.open_servers.contains(server);
            if let Some(server) = kept_closed.iter().find(is_listed) {
                return Err(AccessError::Rule(format!(
                    "{server} loses an allow rule, and is still in `open_servers`; remove it there, and to keep it open add an \
                     allow rule for `everyone`"
                )));
            }
            defaults = defaults.changed_to(new.access_default(), &self.former_servers, &after);
            defaults.restrict(new);
        }
        if self.stored_default.as_ref() != Some(&defaults) {
            self.trees.directory.put_default(&mut self.batch, &defaults)?;
        }
        self.state.directory_mut().default = defaults;
        Ok(())
    }

    /// Keeps the ID. [`Self::put_rule`] with the new name must follow, and stores the name.
    pub fn rename_rule(&mut self, old: &str, new: &str) -> Result<(), AccessError> {
        if self.rule_ids.contains_key(new) {
            return Err(AccessError::Rule(format!(
                "access rule `{new}` already exists; choose another name"
            )));
        }
        let id = self.rule_ids.remove(old);
        let id = id.ok_or_else(|| AccessError::Rule(format!("access rule `{old}` does not exist")))?;
        self.rule_ids.insert(new.to_owned(), id);
        Ok(())
    }

    /// `opens` are those of its servers that can only be virtual servers. The rule may name keys that do not exist, because a setup
    /// has no keys.
    pub fn put_rule(
        &mut self,
        name: &str,
        wanted: &NewAccessRule,
        opens: &[String],
        by: &str,
    ) -> Result<(), AccessError> {
        let directory = self.state.directory();
        let wanted = NewAccessRule {
            name: Some(name.to_owned()),
            ..wanted.clone()
        };
        let known = self.rule_ids.get(name).and_then(|id| directory.rules.get(id));
        if known.is_some_and(|known| known.definition == wanted) {
            return Ok(());
        }
        let keys = wanted.named().filter_map(|named| match named {
            RuleCaller::Key(name) => Some(name.as_str()),
            _ => None,
        });
        let rule = directory.rule_after(known, &wanted, &keys.collect(), by, clock::now())?;
        // A name alone must not open anything.
        let is_same = known.is_some_and(|known| known.definition.is_same_as(&wanted));
        let rule = opening(rule, if is_same { &[] } else { opens });
        self.trees.directory.put_rule(&mut self.batch, &rule)?;
        self.rule_ids.insert(name.to_owned(), rule.id);
        self.state.directory_mut().rules.insert(rule.id, rule);
        Ok(())
    }

    pub fn remove_rule(&mut self, name: &str) {
        if let Some(id) = self.rule_ids.remove(name) {
            self.trees.directory.remove_rule(&mut self.batch, id);
            self.state.directory_mut().rules.remove(&id);
        }
    }
}
