//! Which entry a name stands for. A short name must not lead to another publisher than the obvious one.

use crate::CatalogError;
use crate::copies::OpenCatalog;
use crate::copy::{CatalogCopy, CopyEntry};

const CHOICES_SHOWN_MAX: usize = 5;

/// An entry with its catalogue.
#[derive(Clone, Copy)]
pub(super) struct FoundEntry<'a> {
    pub catalog: &'a OpenCatalog,
    pub copy: &'a CatalogCopy,
    pub entry: &'a CopyEntry,
}

impl<'a> FoundEntry<'a> {
    /// The entries of a catalogue, in the order of its index.
    pub fn all_of(catalog: &'a OpenCatalog) -> impl Iterator<Item = Self> {
        let copies = catalog.copy.as_deref().into_iter();
        copies.flat_map(move |copy| {
            copy.entries
                .iter()
                .map(move |entry| FoundEntry { catalog, copy, entry })
        })
    }

    fn namespace(self) -> &'a str {
        self.entry.name.split('/').next().unwrap_or_default()
    }

    /// Whether the word is the publisher's domain without its ending, or the publisher's account at GitHub.
    pub fn is_published_by(self, word: &str) -> bool {
        let namespace = self.namespace();
        let publisher = namespace
            .strip_prefix("io.github.")
            .or(namespace.split('.').nth(1));
        publisher.is_some_and(|publisher| publisher.eq_ignore_ascii_case(word))
    }
}

/// The entry with this name, or with this part after the slash if it has no rival.
pub(super) fn resolve<'a>(catalogs: &'a [OpenCatalog], name: &str) -> Result<FoundEntry<'a>, CatalogError> {
    let mut found = Vec::new();
    for candidate in catalogs.iter().flat_map(FoundEntry::all_of) {
        let fits = is_named(&candidate.entry.name, name) || candidate.is_published_by(name);
        if *candidate.entry.name == *name || (fits && !candidate.entry.is_deleted()) {
            found.push(candidate);
        }
    }
    found.sort_by_key(|found| {
        (
            !found.copy.is_builtin,
            !found.is_published_by(name),
            found.catalog.is_official,
        )
    });
    let Some(obvious) = found
        .iter()
        .copied()
        .find(|found| is_named(&found.entry.name, name))
    else {
        let partial = catalogs.iter().find(|catalog| catalog.is_partial);
        let advice = match partial {
            _ if !found.is_empty() => choices(&found),
            Some(partial) => format!(
                "catalogue {} is not read completely yet, so retry later",
                partial.name
            ),
            None => "find it with `troupe catalog search WORDS`".to_owned(),
        };
        return Err(CatalogError::EntryNotFound(format!(
            "no entry has the name {name:?}; {advice}"
        )));
    };
    let ambiguous = |found: &[FoundEntry]| {
        CatalogError::Ambiguous(format!(
            "{} entries fit the name {name:?}; {}",
            found.len(),
            choices(found)
        ))
    };
    // An added catalogue takes precedence, so that a name keeps the meaning that it has without the built-in one.
    if name.contains('/') {
        if found.len() > 1 {
            found.retain(|found| !found.copy.is_builtin);
        }
        return match found[..] {
            [only] => Ok(only),
            _ => Err(ambiguous(&found)),
        };
    }
    let can_rival = |catalog: &OpenCatalog| !(obvious.copy.is_builtin && catalog.is_official);
    let mut chosen = obvious;
    for &other in &found {
        if other.entry.name == obvious.entry.name && other.catalog.name == obvious.catalog.name {
            continue;
        }
        if !can_rival(other.catalog) {
            continue;
        }
        if obvious.copy.is_builtin && chosen.copy.is_builtin && other.entry.name == obvious.entry.name {
            chosen = other;
        } else if is_named(&other.entry.name, name) || other.namespace() != obvious.namespace() {
            return Err(ambiguous(&found));
        }
    }
    match catalogs
        .iter()
        .find(|catalog| catalog.is_partial && can_rival(catalog))
    {
        None => Ok(chosen),
        Some(partial) => Err(CatalogError::Ambiguous(format!(
            "catalogue {} is not read completely yet, and may have another entry with the name {name:?}; {}",
            partial.name,
            choices(&found)
        ))),
    }
}

/// The arguments that select the first entry, and some of the others.
fn choices(found: &[FoundEntry]) -> String {
    let mut text = String::new();
    for (position, found) in found.iter().take(CHOICES_SHOWN_MAX).enumerate() {
        let choice = format!("{} --catalog {}", found.entry.name, found.catalog.name);
        text.push_str(&match position {
            0 => format!("use the full name: {choice}"),
            1 => format!(". Others: {choice}"),
            _ => format!(", {choice}"),
        });
    }
    text
}

/// Whether this is the name of an entry, or its part after the slash.
pub(super) fn is_named(entry: &str, name: &str) -> bool {
    let start = entry.len().wrapping_sub(name.len());
    entry
        .get(start..)
        .is_some_and(|end| end.eq_ignore_ascii_case(name))
        && (start == 0 || entry[..start].ends_with('/'))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::{Value, json};
    use troupe_protocol::server::ServerName;

    use super::*;
    use crate::builtin::in_memory;

    /// Each entry is a name, and the path of its address.
    fn catalog(name: &str, entries: &[(&str, &str)]) -> OpenCatalog {
        let entry = |(name, path): &(&str, &str)| {
            let remote = json!({ "type": "streamable-http", "url": format!("https://example.com/{path}") });
            json!({ "name": name, "description": "A server", "version": "1.0.0", "remotes": [remote] })
        };
        let text = entries.iter().map(entry).collect::<Value>().to_string();
        OpenCatalog {
            name: ServerName::new(name).unwrap(),
            copy: Some(Arc::new(in_memory(&[&text], name == "builtin").unwrap())),
            is_partial: false,
            is_official: name == "official",
        }
    }

    fn outcome(catalogs: &[OpenCatalog], name: &str) -> String {
        match resolve(catalogs, name) {
            Ok(found) => format!("{} of {}", found.entry.name, found.catalog.name),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn a_publisher_with_the_name_is_a_rival_and_comes_first() {
        for maker in ["com.acme/mcp", "io.github.Acme/mcp"] {
            let catalogs = [catalog("official", &[("ai.other/acme", "a"), (maker, "b")])];
            let refusal = outcome(&catalogs, "acme");
            assert!(
                refusal.contains(&format!("full name: {maker} --catalog official")),
                "{refusal}"
            );
        }
        let entries = [
            ("com.acme/acme", "a"),
            ("com.acme/docs", "b"),
            ("app.host.acme/mcp", "c"),
        ];
        assert_eq!(
            outcome(&[catalog("official", &entries)], "acme"),
            "com.acme/acme of official"
        );
    }

    #[test]
    fn a_recipe_wins_only_against_strangers() {
        for (added, entry, name, expected) in [
            (
                "official",
                ("ai.other/notes", "b"),
                "notes",
                "com.acme/notes of builtin",
            ),
            ("company", ("ai.other/notes", "b"), "notes", "2 entries fit"),
            // The same address proves nothing about the entry's headers, arguments or variables.
            ("company", ("ai.other/notes", "a"), "notes", "2 entries fit"),
            (
                "official",
                ("ai.other/notes", "a"),
                "notes",
                "com.acme/notes of builtin",
            ),
            (
                "company",
                ("com.acme/notes", "b"),
                "notes",
                "com.acme/notes of company",
            ),
            (
                "official",
                ("com.acme/notes", "b"),
                "com.acme/notes",
                "com.acme/notes of official",
            ),
        ] {
            let catalogs = [
                catalog("builtin", &[("com.acme/notes", "a")]),
                catalog(added, &[entry]),
            ];
            let outcome = outcome(&catalogs, name);
            assert!(outcome.starts_with(expected), "{added} {entry:?}: {outcome}");
        }
    }

    #[test]
    fn a_partial_catalogue_proves_nothing() {
        let mut catalogs = [
            catalog("builtin", &[("com.acme/notes", "a")]),
            catalog("official", &[("com.acme/mail", "b")]),
        ];
        catalogs[1].is_partial = true;
        assert!(outcome(&catalogs, "mail").contains("not read completely"));
        assert_eq!(outcome(&catalogs, "com.acme/mail"), "com.acme/mail of official");
        assert_eq!(outcome(&catalogs, "notes"), "com.acme/notes of builtin");
    }
}
