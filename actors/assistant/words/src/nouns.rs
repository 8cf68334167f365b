//! The singular of English nouns. Pure.

/// Plurals that the rules below do not cover.
const IRREGULAR: &[(&str, &str)] = &[
    ("buses", "bus"),
    ("children", "child"),
    ("cookies", "cookie"),
    ("fish", "fish"),
    ("geese", "goose"),
    ("men", "man"),
    ("mice", "mouse"),
    ("movies", "movie"),
    ("people", "person"),
    ("series", "series"),
    ("sheep", "sheep"),
    ("staff", "staff"),
    ("women", "woman"),
];
/// Endings after which the plural adds "es": "boxes", "finches".
const SIBILANTS: [&str; 4] = ["ch", "sh", "ss", "x"];

/// Whether a noun in lower case has the form of a plural.
pub fn is_plural(noun: &str) -> bool {
    noun.ends_with('s') || IRREGULAR.iter().any(|(plural, _)| *plural == noun)
}

/// A noun in the singular and in lower case: "customer" for "Customers".
pub fn singular(noun: &str) -> String {
    let noun = noun.to_lowercase();
    if let Some((_, singular)) = IRREGULAR.iter().find(|(plural, _)| *plural == noun) {
        return (*singular).to_owned();
    }
    if let Some(stem) = noun.strip_suffix("ies") {
        return format!("{stem}y");
    }
    let ends_in_sibilant = |stem: &&str| SIBILANTS.iter().any(|end| stem.ends_with(end));
    let stem = noun.strip_suffix("es").filter(ends_in_sibilant);
    let stem = stem.or_else(|| noun.strip_suffix('s').filter(|stem| !stem.ends_with('s')));
    stem.unwrap_or(&noun).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plurals_become_singular() {
        for (noun, expected) in [
            ("Customers", "customer"),
            ("categories", "category"),
            ("boxes", "box"),
            ("addresses", "address"),
            ("address", "address"),
            ("movies", "movie"),
            ("children", "child"),
            ("staff", "staff"),
        ] {
            assert_eq!(singular(noun), expected);
        }
    }
}
