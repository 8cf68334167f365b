//! The order in which the subjects are considered: changes of rows and files, what tables record, then the texts of notes and files.

use troupe_protocol::conversation::ToolOffer;
use troupe_protocol::routing::Decision;

use super::abilities::{Ability, Toolbox};
use super::question::Question;
use super::shown::Shown;
use super::standing::{Standing, is_helpful};
use super::whole_tables::records::running_costs;
use super::{
    Finding, about, belongings, dated_lines, declined, entries, expenses, file_details, file_extremes,
    file_texts, file_values, files, guides, list_edits, list_sums, moved_rows, notes, only_asks, pages,
    references, repository, row_changes, row_states, spending, sql_questions, stock_changes, subjects,
    table_names, table_wording, tables, tasks, things, told_notes, unable, whole_tables,
};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::router::wording::request::{self, Wish};

/// From this confidence on, an offered tool is likelier than a note or a file with the same words.
const OFFER_INSTEAD_MIN: f32 = 0.4;

/// They stand for rows that were shown: "how many *of them* play the piano".
const POINTERS: [&str; 3] = [" of them", " of these", " of those"];

/// What the first subject with an answer leads to; nothing if the routing stands.
pub(super) async fn of_subjects(
    question: &Question<'_>,
    routed: &Routed,
    shown: &Shown,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let around = lookup.around;
    let tools = around.router.tools(around.principal);
    if let Some(text) = unable::access(question, &tools) {
        return Some(Routed::Said(text));
    }
    let toolbox = Toolbox::of(tools.clone());
    let standing = Standing::of(routed, &toolbox);
    let is_open = matches!(standing, Standing::Open { likely } if likely < OFFER_INSTEAD_MIN);
    let renamed = table_names::in_question(question, &toolbox, lookup).await;
    let renamed = renamed.as_deref().map(Question::read);
    let for_tables = renamed.as_ref().unwrap_or(question);
    if !toolbox.is_empty() {
        if let Some(found) = repository::answer(question, shown, &toolbox, lookup).await {
            return Some(found);
        }
        if let Some(found) = tables::columns(question, &toolbox, lookup).await {
            return Some(found);
        }
        let may_change = !request::is_question(question.text) && !only_asks(question);
        if may_change && let Some(found) = row_changes::answer(for_tables, routed, &toolbox, lookup).await {
            return Some(found);
        }
        if !only_asks(question)
            && let Some(found) = row_states::answer(for_tables, &toolbox, lookup).await
        {
            return Some(found);
        }
        if let Some(found) = moved_rows::answer(for_tables, &toolbox, lookup).await {
            return Some(found);
        }
        // A tool of unknown shape may keep the expenses itself.
        let is_left = match routed {
            Routed::Calls(calls) => calls
                .iter()
                .all(|call| toolbox.ability(&call.route.server, &call.route.tool).is_some()),
            _ => true,
        };
        if is_left
            && !entries::keeps_expenses(&tools)
            && let Some(found) = expenses::answer(question, &toolbox, lookup).await
        {
            return Some(found);
        }
        let may_edit = match routed {
            Routed::NoCall { .. } => true,
            Routed::Missing { route, .. } => matches!(
                toolbox.ability(&route.server, &route.tool),
                Some(Ability::ChangeRows | Ability::EditFile | Ability::WriteFile)
            ),
            _ => false,
        };
        if may_edit && let Some(found) = file_values::answer(question, &toolbox, lookup).await {
            return Some(found);
        }
        if is_left
            && may_change
            && let Some(found) = stock_changes::answer(question, &toolbox, lookup).await
        {
            return Some(found);
        }
        if is_left
            && spending::is_asked(question)
            && let Some(found) = spending::answer(question, &toolbox, lookup).await
        {
            return Some(found);
        }
        if is_left && let Some(found) = running_costs::answer(question, &toolbox, lookup).await {
            return Some(found);
        }
        if is_left && let Some(found) = list_sums::answer(question, &toolbox, lookup).await {
            return Some(found);
        }
        if let Some(found) = pages::answer(question, &toolbox, &around) {
            return Some(found);
        }
        if let Some(found) = about::answer(question, &toolbox, lookup).await {
            return Some(found);
        }
        let is_uncalled = matches!(standing, Standing::Open { .. });
        if let Some(found) = tasks::answer(question, is_uncalled, shown, &toolbox, lookup).await {
            return Some(found);
        }
        if let Some(found) = notes::answer(question, is_uncalled, shown, &toolbox, lookup).await {
            return Some(found);
        }
        if let Some(found) = file_extremes::answer(question, &toolbox, lookup).await {
            return Some(found);
        }
        if let Some(found) = file_details::answer(question, &toolbox, lookup).await {
            return Some(found);
        }
        if let Some(found) = files::answer(question, routed, &toolbox, lookup).await {
            return Some(found);
        }
    }
    if !matches!(standing, Standing::Settled)
        && let Some(found) = belongings::answer(for_tables, shown, &toolbox, lookup).await
    {
        return Some(found);
    }
    match standing {
        Standing::Settled => return None,
        Standing::Sql => return sql_questions::rows(for_tables, routed, &toolbox, lookup).await,
        Standing::Open { .. } => {}
    }
    let Routed::NoCall {
        offered, decision, ..
    } = routed
    else {
        return None;
    };
    // A form that changes nothing, or lacks its arguments, does not carry out an order.
    let carries_out = |offer: &ToolOffer| is_helpful(offer) && offer.may_change && offer.missing.is_empty();
    if !offered.iter().any(carries_out)
        && let Some(text) = unable::order(question, &tools)
    {
        return Some(declined(text));
    }
    if !is_open {
        // A form is no certain answer, but a line may be one.
        let names_settings = file_texts::names_settings_file(question);
        if !request::is_question(question.text) || (*decision == Decision::Ask && !names_settings) {
            return None;
        }
        let texts = file_texts::search(question, Some(shown), &toolbox, lookup).await;
        return match names_settings && texts.is_sure() {
            true => texts.found,
            false => texts.certain(),
        };
    }
    if let Some(found) = entries::answer(question, &tools, lookup).await {
        return Some(found);
    }
    let is_empty = !offered.iter().any(is_helpful);
    if !request::is_question(question.text) && request::wish(question.text) != Wish::Look {
        let changed = tables::change(for_tables, &toolbox, lookup).await;
        return changed.or_else(|| without_forms(offered).filter(|_| is_empty));
    }
    // Lines of a file are no answer to "the bread is here, take it off the list".
    if list_edits::asks_for_change(question) {
        return is_empty.then(|| declined(list_edits::UNCLEAR.to_owned()));
    }
    if let Some(lines) = references::quoted(question, shown) {
        return Some(Routed::Said(format!("From the last result:\n\n{lines}")));
    }
    if let Some(found) = guides::answer(question, &toolbox, lookup).await {
        return Some(found);
    }
    // "How many customers do we have?" is for the table of this name, not for a note that mentions a customer.
    let mut in_tables = None;
    if spending::asks_for_figure(question) && tables::is_any_named(for_tables, &toolbox, lookup).await {
        match table_wording::find(for_tables, &toolbox, lookup).await {
            Finding::Found(found) if matches!(*found, Routed::Calls(_)) => return Some(*found),
            finding => in_tables = Some(finding),
        }
    }
    let mut searched = Vec::new();
    match told_notes::find(question, shown, &toolbox, lookup).await {
        Finding::Found(found) => return Some(*found),
        Finding::Nothing => searched.push("notes"),
        Finding::Unavailable => {}
    }
    match tasks::find(question, &toolbox, lookup).await {
        Finding::Found(found) => return Some(*found),
        Finding::Nothing => searched.push("tasks"),
        Finding::Unavailable => {}
    }
    match files::find(question, &toolbox, lookup).await {
        Finding::Found(found) => return Some(*found),
        Finding::Nothing => searched.push("file names"),
        Finding::Unavailable => {}
    }
    // Only for counts, tables come first.
    let is_count = question.is_count();
    if !is_count && let Some(found) = spending::of_other_sheets(question, &toolbox, lookup).await {
        return Some(found);
    }
    if let Some(found) = dated_lines::answer(question, &toolbox, lookup).await {
        return Some(found);
    }
    let texts = file_texts::search(question, Some(shown), &toolbox, lookup).await;
    if texts.is_sure() && !is_count {
        return texts.found;
    }
    let is_own = unable::is_for_own(question);
    let is_in_texts = texts.answers(is_own);
    if texts.is_complete {
        searched.retain(|place| *place != "file names");
        searched.push("files");
    }
    let in_tables = match in_tables {
        Some(finding) => finding,
        None => table_wording::find(for_tables, &toolbox, lookup).await,
    };
    let mut too_hard = None;
    match in_tables {
        // Lines that answer a question say more than that it is too hard.
        Finding::Found(found) if !matches!(*found, Routed::Explained { .. }) => return Some(*found),
        Finding::Found(found) if !is_in_texts => too_hard = Some(*found),
        Finding::Found(_) => {}
        Finding::Nothing if things::are_named(question) => searched.push("tables"),
        Finding::Nothing => {}
        Finding::Unavailable => {}
    }
    // The rows of other tables are no answer.
    let is_for_shown = shown.rows.is_some() && POINTERS.iter().any(|of| question.text.contains(of));
    if !is_in_texts
        && !is_for_shown
        && let Some(found) = whole_tables::answer(for_tables, &toolbox, lookup).await
    {
        return Some(found);
    }
    if too_hard.is_some() {
        return too_hard;
    }
    if is_count && let Some(found) = spending::of_other_sheets(question, &toolbox, lookup).await {
        return Some(found);
    }
    if is_in_texts {
        return texts.found;
    }
    // "I found nothing" would not be true.
    if let Some(hint) = texts.hint(is_own, is_empty) {
        return Some(hint);
    }
    if !is_empty {
        return None;
    }
    let nothing = unable::nothing_found(question, &searched);
    if let Some(forms) = subjects::offers(question, nothing.clone(), &toolbox, lookup) {
        return Some(forms);
    }
    nothing.map(declined).or_else(|| without_forms(offered))
}

/// The end of a message that only forms for programs fit.
fn without_forms(offered: &[ToolOffer]) -> Option<Routed> {
    (!offered.is_empty()).then(|| Routed::NoCall {
        route: None,
        decision: Decision::Nothing,
        offered: Vec::new(),
    })
}
