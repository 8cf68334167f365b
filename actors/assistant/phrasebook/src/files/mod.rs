//! Files, lists and settings on file servers.
//!
//! # Layout
//! - [`folders`]: listing, reading and changing the files of all servers; `request`: the forms, and the files that their slots name
//! - [`named`]: the words of any question that may name documents or files
//! - `browsing`: texts, folders, sizes and times; `placing`: new, renamed and moved files
//! - `lists`: questions and changes for the lines that `entries` reads; `settings`: the same for the values that `values` reads

mod browsing;
mod entries;
pub mod folders;
mod lists;
pub mod named;
mod placing;
mod request;
mod settings;
mod values;

pub use request::{FILES, LISTS, asks_to_replace};

use crate::asking::{Ask, Outcome};
use request::{Action, Request, Stop, unchanged};

pub async fn answer(ask: &Ask<'_>) -> Option<Outcome> {
    let mut readings = FILES.matching(&ask.sentence);
    readings.extend(LISTS.matching(&ask.sentence));
    readings.retain(|found| !found.recipe.loose || request::shown(ask).is_some());
    readings.first()?;
    let listing = &folders::list(ask.tools).await;
    for found in &readings {
        let request = &Request { ask, listing, found };
        let tried = match found.recipe.does {
            _ if listing.roots.is_empty() => match &listing.unread {
                Some(unread) if request.has("file") || request.has("list") => Err(unread.clone().into()),
                _ => continue,
            },
            Action::Show => browsing::show(request).await,
            Action::ListFolder | Action::Tree => browsing::list(request).await,
            Action::Measure => browsing::measure(request).await,
            Action::ReadSetting => settings::read(request).await,
            Action::ChangeValue => settings::change(request).await,
            Action::Rename | Action::Move => placing::relocate(request).await,
            Action::Create | Action::Write | Action::Overwrite => placing::create(request).await,
            Action::Refuse => request
                .file()
                .and(Err(unchanged(found.recipe.reason.clone().unwrap_or_default()))),
            _ => lists::answer(request).await,
        };
        match tried {
            Ok(outcome) => return Some(outcome),
            Err(Stop::With(outcome)) => return Some(*outcome),
            Err(Stop::Unfit) => {}
        }
    }
    None
}
