//! How the rules, groups and keys of a draft follow the rename or removal of an object that they name.

use troupe_protocol::access::KeyScope;
use troupe_protocol::setup::Setup;

use super::DirectoryDraft;
use crate::access::AccessError;

impl DirectoryDraft {
    /// [`Self::put_default`] must follow.
    pub fn rename_server(&mut self, old: &str, new: &str) {
        self.state.directory_mut().default.rename(old, new);
        if self.former_servers.remove(old) {
            self.former_servers.insert(new.to_owned());
        }
    }

    /// [`Self::put_default`] must follow.
    pub fn forget_server(&mut self, name: &str) -> Result<(), AccessError> {
        self.state.directory_mut().default.forget(name);
        self.former_servers.remove(name);
        for (id, rule) in self.state.directory().allow_rules_without(name) {
            let rules = &mut self.state.directory_mut().rules;
            if let Some(rule) = rule {
                self.trees.directory.put_rule(&mut self.batch, &rule)?;
                rules.insert(id, rule);
            } else {
                self.trees.directory.remove_rule(&mut self.batch, id);
                rules.remove(&id);
                self.rule_ids.retain(|_, known| *known != id);
            }
        }
        for group in self.state.directory().without_server(name) {
            self.trees.directory.put_group(&mut self.batch, &group)?;
            self.state
                .directory_mut()
                .groups
                .insert(group.name.clone(), group);
        }
        for rule in self.state.directory().server_lists_without(name) {
            self.trees.directory.put_rule(&mut self.batch, &rule)?;
            self.state.directory_mut().rules.insert(rule.id, rule);
        }
        Ok(())
    }

    /// Stores the scopes that `rewrite` changes. It also gets the name of each key.
    pub fn rewrite_scopes(
        &mut self,
        mut rewrite: impl FnMut(&str, &mut KeyScope),
    ) -> Result<(), AccessError> {
        for mut key in self.state.key_records() {
            let former = key.scope.clone();
            rewrite(&key.name, &mut key.scope);
            if key.scope != former {
                self.trees.replace_key(&mut self.batch, &key)?;
                self.state.take_key(key);
            }
        }
        Ok(())
    }

    /// Takes the rules, groups and default of an export in which a rename has replaced `old` by `new`. Unlike with
    /// [`Self::put_rule`], a rule stays that of its owner, and opens no further virtual server.
    pub fn take_references(
        &mut self,
        export: &Setup,
        old: &str,
        new: &str,
        by: &str,
    ) -> Result<(), AccessError> {
        for (name, id) in &self.rule_ids {
            let rule = self.state.directory_mut().rules.get_mut(id);
            let Some(rule) = rule else {
                continue;
            };
            let Some(mut definition) = export.rules.get(name).cloned() else {
                continue;
            };
            definition.name.clone_from(&rule.definition.name);
            if definition == rule.definition {
                continue;
            }
            for opened in &mut rule.opens_virtual_servers {
                if opened.as_str() == old && !definition.servers.contains(opened) {
                    new.clone_into(opened);
                }
            }
            rule.definition = definition;
            self.trees.directory.put_rule(&mut self.batch, rule)?;
        }
        for (name, group) in &export.groups {
            self.put_group(name, group, by)?;
        }
        if let Some(access) = &export.access {
            let defaults = &mut self.state.directory_mut().default;
            *defaults = defaults.clone().with_default(access.access_default());
        }
        Ok(())
    }
}
