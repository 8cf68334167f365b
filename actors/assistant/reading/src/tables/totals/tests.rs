#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::Totals;
use crate::sql::survey::Survey;
use crate::tables::markdown::cells;
use crate::tables::rows::Row;

fn totals_of(lines: &[String]) -> Totals {
    let rows = (1..).zip(lines).map(|(at, line)| Row {
        at,
        line,
        cells: cells(line),
    });
    Survey::of(rows, &[], crate::sql::database::Layout::Document).totals
}

/// Rows between semicolons. Those to leave out begin with `!`, doubtful ones with `?`, and the grand total with `=`.
fn check(tables: &[&str]) {
    let read = |table: &&str| {
        let rows: Vec<&str> = table.split("; ").collect();
        let rows: Vec<&str> = rows
            .iter()
            .map(|row| row.trim_start_matches(['!', '?', '=']))
            .collect();
        let totals = totals_of(&rows.iter().map(|row| format!("|{row}|")).collect::<Vec<_>>());
        let marked = (1..).zip(rows).map(|(at, row)| {
            let left_out = match totals.left_out.contains(&at) {
                true if totals.grand == Some(at) => "=",
                true => "!",
                false => "",
            };
            let doubt = if totals.doubtful.contains(&at) { "?" } else { "" };
            format!("{left_out}{doubt}{row}")
        });
        marked.collect::<Vec<_>>().join("; ")
    };
    let wrong: Vec<String> = tables
        .iter()
        .map(read)
        .filter(|found| !tables.contains(&&**found))
        .collect();
    assert!(wrong.is_empty(), "read as:\n{}", wrong.join("\n"));
}

#[test]
fn totals_stand_below_or_above_their_rows() {
    check(&[
        "Touw|100; Verf|200; !Subtotaal|300; Zeil|400; Anker|800; !Subtotaal|1200; =Totaal|1500",
        "!Kiel|310; Touw|110; Verf|200; !Emden|1200; Zeil|400; Anker|800; =Eindtotaal|1510",
        "!合計|47.35; 縄|12.50; 帆|7.35; 錨|27.50",
        "Kiel|Tau|100; Kiel|Lack|200; !Kiel||300; Ulm|Segel|400; !Ulm||400; =||700",
        "Kiel|Tau|125; Ulm|Lack|210; Ulm|Segel|417; !|Ulm yhteensä|627; Riga|Tau|50; =|Yhteensä|802",
        "1|Tau|2|10.00|20.00; 2|Lack|1|30.00|30.00; =|||Razem|50.00",
        "a|11.20; b|5.15; !x|16.35; c|3.05; d|9.10; !y|12.15; !Nord|28.50; e|7.45; f|1.10; !Süd|8.55; =Alle|37.05",
    ]);
}

#[test]
fn totals_may_be_rounded_or_averages_or_carried_over() {
    check(&[
        "a|33.33|1041; b|33.33|2310; c|33.33|977; =?Σ|100.00|4329",
        "a|10; b|20; c|40; !?Moyenne|23.33",
        "a|110; b|205; c|400; d|805; =Somme|1520; !Moyenne|380",
        "a|12.50; b|7.35; !Übertrag|19.85; !Übertrag|19.85; c|4.10; d|9.00; =Endbetrag|32.95",
        "Prijs|£6.00|£4.50|; Ada|4|1|ja; Ben|6|8|ja; Eva|5|2|nee; =?Samen|15|11|",
    ]);
}

#[test]
fn taxes_and_balances_follow_their_totals() {
    check(&[
        "Tau|24|340.80; Lack|6|291.00; !Netto||631.80; !Moms||157.95; =Att betala||789.75",
        "Tau|340.80; Lack|291.00; !Netto|631.80; !IVA 25 %|157.95; =Importe|789.75",
        "Tau|24|340.80; Lack|6|291.00; !?Netto||631.80; !Rabatt||31.80; =?Zu zahlen||600.00",
        "a|480.50; b|95.20; !Ein|575.70; c|120.10; d|36.45; !Aus|156.55; !Gewinn|419.15",
        "Paint|100; Brushes|20; =Total|142.80",
    ]);
}

#[test]
fn rows_that_add_up_by_chance_stay() {
    check(&[
        "a|100; b|200; c|300; d|400",
        "a|1; b|2; c|3; d|4; e|5",
        "a|300; b|200; c|100",
        "1|Ada|40; 2|Ben|40; 3|Eva|80",
        "2026-01-05|Tau|100; 2026-01-06|Lack|200; 2026-01-07|Segel|300",
        "Tau|5|100; Lack|9|200; Segel|2|300",
        "Ada|49.90; Ben|49.90; Ada|49.90; Ben|49.90; Ada|49.90; Ben|49.90",
        "a|1; b|1; ?c|2; d|3; ?e|5; f|8; ?g|13",
        "a|10; b|30; c|20",
        "a|71.35; b|-71.35; c|49.90; d|49.90",
        "Shell|Ada|10; Total|Ben|20; Aral|Ada|5",
        "Shell|10; Total Energies|20; Aral|5",
    ]);
}

#[test]
fn a_name_does_not_make_a_total_of_a_row_that_is_too_small() {
    check(&["Shell|61.20; Total|55.10; Aral|48.00; Esso|70.35"]);
}

#[test]
fn weak_evidence_is_a_doubt() {
    check(&[
        "a|100; b|200; ?c|300",
        "Tau|24|340.80; =?Razem||340.80",
        "a|100; b|200; c|300; d|400; =?Totaal|1000",
        "a|100; b|200; c|400; d|800; =?e|1500",
        "Tau|3|100; Lack|1|20; ?Razem||142.80",
    ]);
}

#[test]
fn the_last_row_sums_up_more_rows_than_are_held() {
    let empty = "|".repeat(900);
    let mut lines: Vec<String> = (0..500).map(|row| format!("|a|{}.25|{empty}", 7 * row)).collect();
    lines.push(format!("|b|{}|", 7 * 499 * 250 + 125));
    assert_eq!(totals_of(&lines).left_out, BTreeSet::from([501]));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn totals_are_found_whatever_they_are_called(
        groups in prop::collection::vec(prop::collection::vec(("[a-z]{3,9}", 100..500_000_u32), 2..6), 2..6),
        names in prop::collection::vec("[a-zа-я]{4,9}", 7),
        has_subtotals: bool,
        is_above: bool,
        has_grand: bool,
        has_group_column: bool,
    ) {
        let line = |group: &str, item: &str, cents: u32| {
            let label = if has_group_column { format!("{group}|{item}") } else if item.is_empty() { group.to_owned() } else { item.to_owned() };
            format!("|{label}|{}.{:02}|", cents / 100, cents % 100)
        };
        let mut rows = Vec::new();
        let mut all = 0;
        for (items, name) in groups.iter().zip(&names) {
            let first = rows.len();
            let sum = items.iter().map(|(_, cents)| cents).sum();
            rows.extend(items.iter().map(|(item, cents)| (line(name, item, *cents), false)));
            if has_subtotals {
                rows.insert(if is_above { first } else { rows.len() }, (line(name, "", sum), true));
            }
            all += sum;
        }
        rows.extend(has_grand.then(|| (line(&names[6], "", all), true)));
        let wanted: BTreeSet<usize> = (1..).zip(&rows).filter(|(_, row)| row.1).map(|(at, _)| at).collect();
        let totals = totals_of(&rows.into_iter().map(|(line, _)| line).collect::<Vec<_>>());
        prop_assert_eq!(totals.left_out, wanted);
    }
}
