//! What calls cost, by tool. Pure.

use std::collections::{BTreeMap, HashMap};

use troupe_protocol::pattern::matches;

use crate::definition::micros;

/// The prices of a budget, in millionths.
#[derive(Debug)]
pub(super) struct Prices {
    /// By `SERVER__TOOL`.
    of_tool: HashMap<String, u64>,
    /// Names with `*`, longest first.
    patterns: Vec<(String, u64)>,
}

impl Prices {
    pub fn new(prices: &BTreeMap<String, f64>) -> Self {
        let prices = prices.iter().map(|(tool, price)| (tool.clone(), micros(*price)));
        let (mut patterns, of_tool): (Vec<_>, Vec<_>) = prices.partition(|(tool, _)| tool.contains('*'));
        patterns.sort_by_key(|(pattern, _)| std::cmp::Reverse(pattern.len()));
        Self {
            of_tool: of_tool.into_iter().collect(),
            patterns,
        }
    }

    /// The price of the tool itself, else of the longest pattern; other tools are free.
    pub fn of(&self, server: &str, tool: &str) -> u64 {
        let name = format!("{server}__{tool}");
        let price = self.of_tool.get(&name).copied().or_else(|| {
            let mut patterns = self.patterns.iter();
            let fitting = patterns.find(|(pattern, _)| matches(pattern, &name));
            fitting.map(|(_, price)| *price)
        });
        price.unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tool_itself_counts_before_the_longest_pattern() {
        let prices = [
            ("shop__*", 0.5),
            ("shop__delete_*", 2.0),
            ("shop__delete_all", 9.0),
            ("*__send", 0.1),
        ];
        let prices = Prices::new(&prices.map(|(tool, price)| (tool.to_owned(), price)).into());
        for (server, tool, price) in [
            ("shop", "order", 500_000),
            ("shop", "delete_order", 2_000_000),
            ("shop", "delete_all", 9_000_000),
            ("mail", "send", 100_000),
            ("mail", "read", 0),
        ] {
            assert_eq!(prices.of(server, tool), price, "{server}__{tool}");
        }
    }
}
