//! Charts as their titles and a table of their data. Pure.

use std::collections::BTreeMap;

use ssfmt::DateSystem;
use ssfmt::date_serial::serial_to_date;

use super::element::Element;
use crate::archive::one_line;
use crate::tables::markdown::{push_row, push_rule};

/// Levels of categories that are read.
const LEVELS_MAX: usize = 8;

/// Names or values by their places.
type Points = BTreeMap<u32, String>;

struct Series {
    name: String,
    categories: Points,
    values: Points,
}

pub fn markdown(chart: &Element) -> String {
    let mut text = String::new();
    // Titles of the chart and its axes, and labels that were typed in.
    let typed = chart.within("rich").into_iter().flat_map(|rich| rich.all("p"));
    let typed = typed
        .filter(|paragraph| paragraph.child("fld").is_none())
        .map(Element::words);
    let titles = chart
        .within("title")
        .into_iter()
        .filter(|title| title.find("rich").is_none());
    for title in titles
        .map(name)
        .chain(typed)
        .filter(|title| !title.trim().is_empty())
    {
        text.push_str(&format!("{}\n\n", one_line(&title)));
    }
    for group in series(chart).chunk_by(|first, next| first.categories == next.categories) {
        let names = group.iter().map(|series| series.name.as_str());
        push_row(&mut text, std::iter::once("").chain(names));
        push_rule(&mut text, group.len() + 1);
        let columns = Vec::from_iter(
            group
                .iter()
                .take(1)
                .map(|series| &series.categories)
                .chain(group.iter().map(|series| &series.values)),
        );
        let places = std::collections::BTreeSet::from_iter(columns.iter().flat_map(|column| column.keys()));
        for place in places {
            push_row(
                &mut text,
                columns
                    .iter()
                    .map(|column| column.get(place).map_or("", String::as_str)),
            );
        }
        text.push('\n');
    }
    text
}

fn series(chart: &Element) -> Vec<Series> {
    let system = match chart.switch("date1904") {
        Some(true) => DateSystem::Date1904,
        _ => DateSystem::Date1900,
    };
    // Kinds of charts since Office 2016, such as waterfalls, keep their data apart from their series.
    let apart = BTreeMap::from_iter(
        chart
            .within("data")
            .into_iter()
            .map(|data| (data.attribute("id"), data)),
    );
    let mut found = Vec::new();
    for series in chart.within("ser").into_iter().chain(chart.within("series")) {
        let data = apart.get(&series.value("dataId")).copied().unwrap_or(series);
        let of = |names: &[&str]| {
            names
                .iter()
                .find_map(|name| data.child(name))
                .map(|data| points(data, system))
        };
        for values in [of(&["val", "yVal", "numDim"]), of(&["bubbleSize"])]
            .into_iter()
            .flatten()
        {
            found.push(Series {
                name: name(series),
                categories: of(&["cat", "xVal", "strDim"]).unwrap_or_default(),
                values,
            });
        }
    }
    found
}

fn name(named: &Element) -> String {
    let cells = named.child("tx").map(|name| name.within("v")).unwrap_or_default();
    Vec::from_iter(cells.iter().map(|cell| cell.text.as_str())).join(" ")
}

/// Categories in several levels are joined, the outermost first.
fn points(data: &Element, system: DateSystem) -> Points {
    let format = data.find("formatCode").map(|format| format.text.as_str());
    let format = format
        .or_else(|| data.child("lvl")?.attribute("formatCode"))
        .unwrap_or_default();
    let mut points = Points::new();
    let levels = Some(data.within("lvl")).filter(|levels| !levels.is_empty());
    for level in levels.unwrap_or_else(|| vec![data]).into_iter().take(LEVELS_MAX) {
        let own = level.within("pt").into_iter().map(|point| {
            let text = shown(&point.child("v").unwrap_or(point).text, format, system);
            (point.number("idx").unwrap_or_default(), one_line(&text))
        });
        let own = Points::from_iter(own);
        if points.is_empty() {
            points = own;
            continue;
        }
        // A group is named at its first place only.
        for (place, inner) in &mut points {
            if let Some((_, group)) = own.range(..=*place).next_back() {
                *inner = format!("{group} {inner}");
            }
        }
    }
    points
}

/// A day as in sheets, and any other number with all its digits.
fn shown(text: &str, format: &str, system: DateSystem) -> String {
    let Some(number) = text.parse::<f64>().ok() else {
        return text.to_owned();
    };
    if format.is_empty() {
        return text.to_owned();
    }
    let rounded = |number: f64| format!("{number:.14e}").parse().unwrap_or(number);
    let codes = String::from_iter(format.split(['"', '[', ']']).step_by(2));
    let is_day =
        !codes.contains(['0', '#']) && (codes.contains(['y', 'd', 'Y', 'D']) || codes.contains("mmm"));
    match is_day.then(|| serial_to_date(number, system)).flatten() {
        Some((year, month, day)) => format!("{year:04}-{month:02}-{day:02}"),
        None if codes.contains('%') && !codes.contains("\\%") => format!("{}%", rounded(number * 100.0)),
        None => rounded(number).to_string(),
    }
}
