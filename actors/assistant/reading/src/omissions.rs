//! What was not read of a file, and where. Readers only say what they skip, as [`Part::Unread`]; its page follows from the order
//! of the parts. Pure.

use troupe_protocol::text::shortened;

use super::Part;

/// A file decides what readers report, so the list is bounded.
const ITEMS_MAX: usize = 10;
const ITEM_CHARS_MAX: usize = 300;
const RANGES_MAX: usize = 10;

#[derive(Debug, Default)]
pub struct Omissions {
    pages: u32,
    ended_pages: u32,
    /// Each with its pages.
    items: Vec<(String, Vec<u32>)>,
    has_more: bool,
}

impl Omissions {
    /// Takes each part of the file, in their order.
    pub fn follow(&mut self, part: &Part) {
        match part {
            Part::Pages(count) => self.pages = *count,
            Part::PageEnd => self.ended_pages += 1,
            Part::Unread(what) => self.add(what),
            _ => {}
        }
    }

    /// Adds a noun phrase. Behind the last page, it is about the whole file.
    pub fn add(&mut self, what: &str) {
        let what = shortened(&what.replace(char::is_control, " "), ITEM_CHARS_MAX);
        let page = (self.ended_pages < self.pages).then_some(self.ended_pages + 1);
        if let Some((_, pages)) = self.items.iter_mut().find(|(known, _)| *known == what) {
            pages.extend(page.filter(|page| pages.last() != Some(page)));
        } else if self.items.len() < ITEMS_MAX {
            self.items.push((what, Vec::from_iter(page)));
        } else {
            self.has_more = true;
        }
    }

    /// Noun phrases, such as "images on pages 1–3, 7".
    pub fn phrases(&self) -> Vec<String> {
        let items = self.items.iter().map(|(what, pages)| match pages.as_slice() {
            [] => what.clone(),
            [page] => format!("{what} on page {page}"),
            pages => format!("{what} on pages {}", ranges(pages)),
        });
        items
            .chain(self.has_more.then(|| "further parts".to_owned()))
            .collect()
    }
}

fn ranges(pages: &[u32]) -> String {
    let mut runs = pages.chunk_by(|one, next| one + 1 == *next);
    let named = runs.by_ref().take(RANGES_MAX).map(|run| match run {
        [first, .., last] => format!("{first}–{last}"),
        _ => run[0].to_string(),
    });
    let named = named.collect::<Vec<_>>().join(", ");
    match runs.flatten().count() {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn omissions_name_their_pages() {
        let mut omissions = Omissions::default();
        omissions.follow(&Part::Pages(30));
        for page in 1..=30 {
            for (what, is_there) in [
                ("images", matches!(page, 1..=3 | 7)),
                ("images", page == 7),
                ("a stamp", page == 30),
                ("hidden text", page % 2 == 0),
            ] {
                if is_there {
                    omissions.follow(&Part::Unread(what.to_owned()));
                }
            }
            omissions.follow(&Part::PageEnd);
        }
        omissions.add("comments");
        assert_eq!(
            omissions.phrases(),
            [
                "images on pages 1–3, 7",
                "hidden text on pages 2, 4, 6, 8, 10, 12, 14, 16, 18, 20 and 5 more",
                "a stamp on page 30",
                "comments"
            ]
        );
    }

    #[test]
    fn a_full_list_says_that_there_is_more() {
        let mut omissions = Omissions::default();
        (0..50).for_each(|number| omissions.add(&format!("file {number}")));
        assert_eq!(omissions.phrases()[ITEMS_MAX - 1..], ["file 9", "further parts"]);
    }
}
