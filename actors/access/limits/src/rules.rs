//! Which limits a call counts for. Pure, but for the counts that are made when they are first needed.

use std::collections::BTreeMap;
use std::sync::Arc;

use sha2::{Digest, Sha256};
use troupe_protocol::access::Via;
use troupe_protocol::limits::{Limit, LimitShare};
use troupe_protocol::pattern::{matches, names_tool};
use troupe_runtime::FastMap;

use crate::LIMITS_MAX;
use crate::account::LimitAccount;
use crate::accounts::LimitAccounts;
use crate::definition::{Quantity, quantity};
use crate::identity::BorrowerIdentity;
use crate::prices::Prices;

/// Subjects that are longer are hashed, so that the key of a record fits.
const SUBJECT_BYTES_MAX: usize = 200;

/// A tool call, as far as limits are about it.
#[derive(Clone, Copy)]
pub struct LimitedCall<'a> {
    /// Whose call it is: a name that is unique and stays.
    pub user: &'a str,
    /// The API key's name, if there is one.
    pub key: Option<&'a str>,
    /// Whether the user is in a group.
    pub is_member: &'a (dyn Fn(&str) -> bool + Send + Sync),
    pub server: &'a str,
    /// The tool's name at the server.
    pub tool: &'a str,
    /// The virtual server through which the call comes.
    pub via: Option<&'a Via>,
    /// Whether Troupe makes the call as a further search for one question.
    pub is_further_search: bool,
}

impl<'a> LimitedCall<'a> {
    /// Each server and tool by which a limit can name the call: at a virtual server, a tool has its own name and the new one.
    fn names(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let at_virtual_server = self.via.into_iter().flat_map(move |via| {
            let tools = via.names_of(self.server, self.tool).chain([self.tool]);
            tools.map(move |tool| (via.name.as_str(), tool))
        });
        std::iter::once((self.server, self.tool)).chain(at_virtual_server)
    }
}

/// A limit with the counts that this node takes part in.
#[derive(Debug)]
pub(super) struct LimitRule {
    pub limit: Limit,
    pub quantity: Quantity,
    /// Nothing where calls are counted, and not their cost.
    prices: Option<Prices>,
    accounts: Arc<LimitAccounts>,
}

impl LimitRule {
    /// How much of the limit a call uses; zero if the limit is not about it.
    fn units(&self, call: &LimitedCall<'_>) -> u64 {
        let definition = &self.limit.definition;
        let fits = |(server, tool): (&str, &str)| {
            let of_server = definition.server.as_ref();
            let of_tool = definition.tool.as_ref();
            of_server.is_none_or(|pattern| matches(pattern, server))
                && of_tool.is_none_or(|pattern| names_tool(pattern, server, tool))
        };
        let is_about = call.names().any(fits) && self.is_about_caller(call.user, call.key, call.is_member);
        // The caller does not decide how many searches Troupe makes, but each search uses its server and costs money.
        let is_about_callers =
            definition.calls.is_some() && definition.server.is_none() && definition.tool.is_none();
        match &self.prices {
            _ if !is_about || (call.is_further_search && is_about_callers) => 0,
            None => 1,
            Some(prices) => call
                .names()
                .map(|(server, tool)| prices.of(server, tool))
                .max()
                .unwrap_or(0),
        }
    }

    /// Whether calls of this user with this key count, at the servers and tools that the limit names.
    pub fn is_about_caller(&self, user: &str, key: Option<&str>, is_member: &dyn Fn(&str) -> bool) -> bool {
        let definition = &self.limit.definition;
        definition.user.as_ref().is_none_or(|wanted| wanted == user)
            && definition.key.as_ref().is_none_or(|wanted| key == Some(wanted))
            && (definition.each != LimitShare::Key || key.is_some())
            && definition.group.as_deref().is_none_or(is_member)
    }

    /// The count of this caller; nothing if this node has too many counts of the limit.
    pub fn account(
        &self,
        user: &str,
        key: Option<&str>,
        identity: &BorrowerIdentity,
    ) -> Option<Arc<LimitAccount>> {
        let subject = self.subject(user, key);
        let make = || LimitAccount::new(key_of(&self.limit.name, subject), self.quantity, identity.clone());
        self.accounts.get_or_make(subject, make)
    }

    /// Whose count a call belongs to.
    pub fn subject<'a>(&self, user: &'a str, key: Option<&'a str>) -> &'a str {
        match self.limit.definition.each {
            LimitShare::Together => "",
            LimitShare::User => user,
            LimitShare::Key => key.unwrap_or_default(),
        }
    }
}

/// What a call uses of a limit.
pub(super) struct Charge {
    pub rule: Arc<LimitRule>,
    /// Nothing if this node has too many counts of the limit.
    pub account: Option<Arc<LimitAccount>>,
    pub units: u64,
}

/// All limits at one moment.
#[derive(Debug, Default)]
pub(super) struct LimitRules {
    by_name: BTreeMap<String, Arc<LimitRule>>,
    /// Each limit is in one of these, so that a call looks only at limits that may be about it.
    of_user: FastMap<String, Vec<Arc<LimitRule>>>,
    of_key: FastMap<String, Vec<Arc<LimitRule>>>,
    of_server: FastMap<String, Vec<Arc<LimitRule>>>,
    general: Vec<Arc<LimitRule>>,
    /// Limits on requests to language models, for which no call counts.
    pub of_models: Vec<Arc<LimitRule>>,
    /// Removed limits with quota leases or running calls, which count again if the limit is set again.
    removed: BTreeMap<String, Arc<LimitRule>>,
}

impl LimitRules {
    /// The rules for these limits. Counts go on where a limit still counts the same.
    pub fn new(limits: impl IntoIterator<Item = Limit>, before: &Self) -> Self {
        let mut rules = Self::default();
        for limit in limits {
            match quantity(&limit.definition) {
                Ok(quantity) => rules.add(limit, quantity, before),
                Err(error) => {
                    tracing::warn!(limit = limit.name, %error, "a limit is invalid and has no effect")
                }
            }
        }
        let known = before.by_name.iter().chain(&before.removed);
        let removed = known.filter(|(name, rule)| rules.get(name).is_none() && !rule.accounts.is_empty());
        let removed = removed.map(|(name, rule)| (name.clone(), Arc::clone(rule)));
        rules.removed = removed.take(LIMITS_MAX).collect();
        rules
    }

    fn add(&mut self, limit: Limit, quantity: Quantity, before: &Self) {
        let known = before.get(&limit.name).or(before.removed.get(&limit.name));
        let known = known.filter(|known| known.quantity.continues(quantity));
        if let Some(changed) = known.filter(|known| known.quantity != quantity) {
            changed.accounts.suspend();
        }
        let accounts = known.map(|known| Arc::clone(&known.accounts)).unwrap_or_default();
        let prices = &limit.definition.prices;
        let rule = Arc::new(LimitRule {
            prices: (!prices.is_empty()).then(|| Prices::new(prices)),
            quantity,
            accounts,
            limit,
        });
        let definition = &rule.limit.definition;
        let server = definition.server.as_ref().filter(|server| !server.contains('*'));
        let about = match (&definition.user, &definition.key, server) {
            _ if definition.is_for_models() => &mut self.of_models,
            (Some(user), ..) => self.of_user.entry(user.clone()).or_default(),
            (_, Some(key), _) => self.of_key.entry(key.clone()).or_default(),
            (.., Some(server)) => self.of_server.entry(server.clone()).or_default(),
            _ => &mut self.general,
        };
        about.push(Arc::clone(&rule));
        self.by_name.insert(rule.limit.name.clone(), rule);
    }

    pub fn is_empty(&self) -> bool {
        self.by_name.is_empty()
    }

    pub fn get(&self, name: &str) -> Option<&Arc<LimitRule>> {
        self.by_name.get(name)
    }

    /// All rules, by name.
    pub fn all(&self) -> impl Iterator<Item = &Arc<LimitRule>> {
        self.by_name.values()
    }

    pub fn len(&self) -> usize {
        self.by_name.len()
    }

    /// What a call is charged, limit by limit.
    pub fn charges(
        &self,
        call: &LimitedCall<'_>,
        identity: &BorrowerIdentity,
    ) -> impl Iterator<Item = Charge> {
        let of_user = self.of_user.get(call.user);
        let of_key = call.key.and_then(|key| self.of_key.get(key));
        let of_server = self.of_server.get(call.server);
        let via = call
            .via
            .map(|via| via.name.as_str())
            .filter(|name| *name != call.server);
        let of_virtual_server = via.and_then(|name| self.of_server.get(name));
        let named = [of_user, of_key, of_server, of_virtual_server]
            .into_iter()
            .flatten()
            .flatten();
        self.general.iter().chain(named).filter_map(move |rule| {
            let units = rule.units(call);
            (units > 0).then(|| Charge {
                account: rule.account(call.user, call.key, identity),
                rule: Arc::clone(rule),
                units,
            })
        })
    }

    /// The count with this key, if this node takes part in it.
    pub fn account(&self, key: &str) -> Option<Arc<LimitAccount>> {
        let (name, subject) = key.split_once('/')?;
        let accounts = &self.get(name)?.accounts;
        let hashed = || subject.starts_with('#').then(|| accounts.with_key(key));
        accounts.get(subject).or_else(|| hashed().flatten())
    }

    /// Counts of calls that run at the same time, in which this node takes part.
    pub fn places_in_use(&self) -> Vec<Arc<LimitAccount>> {
        let at_once = |rule: &&Arc<LimitRule>| matches!(rule.quantity, Quantity::AtOnce { .. });
        let rules = self.by_name.values().filter(at_once);
        rules
            .flat_map(|rule| rule.accounts.matching(LimitAccount::has_places))
            .collect()
    }

    /// Counts with quota leases that are over, of which their owners do not know.
    pub fn unreported(&self) -> Vec<Arc<LimitAccount>> {
        let unreported = |rule: &Arc<LimitRule>| rule.accounts.matching(LimitAccount::has_reports);
        self.all().flat_map(unreported).collect()
    }

    /// Ends all quota leases of this node.
    pub fn suspend(&self) {
        self.all().for_each(|rule| rule.accounts.suspend());
    }

    /// Forgets counts of which nothing is borrowed.
    pub fn forget_idle(&self) {
        for rule in self.all().chain(self.removed.values()) {
            rule.accounts.forget_idle();
        }
    }
}

/// The key of a count's address and record.
pub(super) fn key_of(limit: &str, subject: &str) -> String {
    if subject.len() <= SUBJECT_BYTES_MAX {
        format!("{limit}/{subject}")
    } else {
        format!("{limit}/#{}", hex::encode(Sha256::digest(subject)))
    }
}

#[cfg(test)]
mod tests {
    use troupe_protocol::id::NodeId;
    use troupe_protocol::limits::{LimitDefinition, LimitPeriod};
    use troupe_protocol::time::Timestamp;
    use ulid::Ulid;

    use super::*;

    fn limit(name: &str, definition: LimitDefinition) -> Limit {
        Limit {
            name: name.to_owned(),
            definition,
            updated_at: Timestamp::default(),
            updated_by: "admin".to_owned(),
        }
    }

    fn calls(calls: u64) -> LimitDefinition {
        LimitDefinition {
            calls: Some(calls),
            per: Some(LimitPeriod::Minute),
            ..LimitDefinition::default()
        }
    }

    fn charged(rules: &LimitRules, user: &str, server: &str, tool: &str) -> Vec<(String, u64)> {
        let call = LimitedCall {
            user,
            key: Some("laptop"),
            is_member: &|group| user == "ana" && group == "agents",
            server,
            tool,
            via: None,
            is_further_search: false,
        };
        charged_for(rules, &call)
    }

    fn charged_for(rules: &LimitRules, call: &LimitedCall<'_>) -> Vec<(String, u64)> {
        let identity = BorrowerIdentity::new(NodeId::from_ulid(Ulid(1)), 0);
        let charges = rules.charges(call, &identity);
        let mut charged: Vec<(String, u64)> = charges
            .filter_map(|charge| Some((charge.account?.key.clone(), charge.units)))
            .collect();
        charged.sort();
        charged
    }

    #[test]
    fn a_call_is_charged_to_every_limit_that_is_about_it() {
        let rules = LimitRules::new(
            [
                limit("all", calls(5)),
                limit(
                    "agents",
                    LimitDefinition {
                        group: Some("agents".into()),
                        ..calls(5)
                    },
                ),
                limit(
                    "each",
                    LimitDefinition {
                        each: LimitShare::User,
                        ..calls(5)
                    },
                ),
                limit(
                    "deletions",
                    LimitDefinition {
                        server: Some("shop".into()),
                        tool: Some("delete_*".into()),
                        ..calls(5)
                    },
                ),
                limit(
                    "money",
                    LimitDefinition {
                        calls: None,
                        cost: Some(2.0),
                        prices: BTreeMap::from([("shop__*".into(), 0.5), ("shop__order".into(), 1.25)]),
                        ..calls(5)
                    },
                ),
            ],
            &LimitRules::default(),
        );
        let key = |name: &str, units| (name.to_owned(), units);
        assert_eq!(
            charged(&rules, "ana", "shop", "delete_order"),
            [
                key("agents/", 1),
                key("all/", 1),
                key("deletions/", 1),
                key("each/ana", 1),
                key("money/", 500_000)
            ]
        );
        assert_eq!(
            charged(&rules, "bob", "shop", "order"),
            [key("all/", 1), key("each/bob", 1), key("money/", 1_250_000)]
        );
        assert_eq!(
            charged(&rules, "bob", "time", "now"),
            [key("all/", 1), key("each/bob", 1)]
        );
    }

    #[test]
    fn a_limit_is_found_by_whom_and_what_it_is_about() {
        let about = |set: fn(&mut LimitDefinition)| {
            let mut definition = calls(5);
            set(&mut definition);
            definition
        };
        let limits = [
            ("ana", about(|limit| limit.user = Some("ana".into()))),
            ("laptop", about(|limit| limit.key = Some("laptop".into()))),
            ("desktop", about(|limit| limit.key = Some("desktop".into()))),
            ("shop", about(|limit| limit.server = Some("shop".into()))),
            ("shops", about(|limit| limit.server = Some("shop*".into()))),
            ("orders", about(|limit| limit.tool = Some("*order*".into()))),
        ];
        let limits = limits.map(|(name, definition)| limit(name, definition));
        let rules = LimitRules::new(limits, &LimitRules::default());
        let names = |user, server, tool| -> Vec<String> {
            let charged = charged(&rules, user, server, tool).into_iter();
            charged.map(|(key, _)| key.replace('/', "")).collect()
        };
        assert_eq!(
            names("ana", "shop", "reorder"),
            ["ana", "laptop", "orders", "shop", "shops"]
        );
        assert_eq!(names("bob", "shop2", "pay"), ["laptop", "shops"]);
    }

    #[test]
    fn further_searches_count_only_for_servers_budgets_and_calls_at_once() {
        let about = |set: fn(&mut LimitDefinition)| {
            let mut definition = calls(5);
            set(&mut definition);
            definition
        };
        let limits = [
            ("daily", about(|limit| limit.each = LimitShare::User)),
            ("files", about(|limit| limit.server = Some("files".into()))),
            ("reads", about(|limit| limit.tool = Some("read_*".into()))),
            (
                "busy",
                LimitDefinition {
                    calls_at_once: Some(3),
                    ..LimitDefinition::default()
                },
            ),
            (
                "money",
                about(|limit| {
                    limit.calls = None;
                    limit.cost = Some(1.0);
                    limit.prices = BTreeMap::from([("files__*".into(), 0.1)]);
                }),
            ),
        ];
        let limits = limits.map(|(name, definition)| limit(name, definition));
        let rules = LimitRules::new(limits, &LimitRules::default());
        let names = |is_further_search| -> Vec<String> {
            let call = LimitedCall {
                user: "ana",
                key: None,
                is_member: &|_| false,
                server: "files",
                tool: "read_file",
                via: None,
                is_further_search,
            };
            let charged = charged_for(&rules, &call).into_iter();
            charged
                .map(|(key, _)| key.split('/').next().unwrap_or_default().to_owned())
                .collect()
        };
        assert_eq!(names(false), ["busy", "daily", "files", "money", "reads"]);
        assert_eq!(names(true), ["busy", "files", "money", "reads"]);
    }

    #[test]
    fn counts_go_on_when_a_limit_is_raised() {
        let before = LimitRules::new([limit("all", calls(5))], &LimitRules::default());
        charged(&before, "ana", "time", "now");
        let raised = LimitRules::new([limit("all", calls(6))], &before);
        assert!(raised.account("all/").is_some());
        let per_hour = LimitDefinition {
            per: Some(LimitPeriod::Hour),
            ..calls(6)
        };
        let other = LimitRules::new([limit("all", per_hour)], &raised);
        assert!(other.account("all/").is_none());
    }
}
