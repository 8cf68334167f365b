//! Git repositories: the forms, and which repository is meant.

mod commit;
mod history;
mod repository;

use serde_json::json;
use troupe_protocol::text::escape_markdown;

use crate::asking::abilities::{BRANCH, BRANCH_TYPE, TARGET};
use crate::asking::{Ability, Ask, Outcome};
use crate::notes::has_all;
pub use repository::FORMS;
use repository::{Action, Found, Repository};

pub async fn answer(ask: &Ask<'_>) -> Option<Outcome> {
    ask.tools.first(Ability::ShowStatus)?;
    let is_path = |word: &&str| word.starts_with(['/', '~']) || word.contains(":\\");
    let named = |found: &Found<'_>| found.text("path").filter(is_path).map(str::to_owned);
    let stated = FORMS.matching(&ask.sentence);
    let stated = stated.iter().find(|found| named(found).is_some());
    let path = stated.and_then(named);
    let is_reply = stated.is_some_and(|found| found.recipe.does == Action::Name);
    let waiting = if is_reply {
        ask.memo.own::<String>("git")
    } else {
        None
    };
    let asked = ask.with(waiting.as_ref().unwrap_or(&ask.sentence.text));
    let outcome = match (&waiting, &path) {
        (None, Some(path)) if is_reply && stated?.text("bare").is_none() => {
            Outcome::said(format!("The repository is {}.", escape_markdown(path)))
        }
        _ => by_form(&asked, path.as_deref()).await?,
    };
    let lasting = path.map(|path| ("repo_path".to_owned(), json!(path)));
    Some(outcome.noting(|memo| memo.lasting.extend(lasting)))
}

async fn by_form(ask: &Ask<'_>, named: Option<&str>) -> Option<Outcome> {
    let known = named.or_else(|| ask.memo.lasting.get("repo_path")?.as_str());
    let mut all = Vec::new();
    for tool in ask.tools.all(Ability::ShowStatus) {
        let server = &*tool.server;
        let own = ask.tools.node.repository(&tool.server);
        let path = known.map(str::to_owned).or_else(|| own.clone());
        // The server that was started for the repository goes first.
        let at = if own == path { 0 } else { all.len() };
        all.splice(at..at, path.map(|path| Repository { ask, server, path }));
    }
    let mut readings = FORMS.matching(&ask.sentence);
    readings.retain(|found| {
        found.recipe.does != Action::Name && found.text("path").is_none_or(|path| Some(path) == named)
    });
    for found in &readings {
        let name = found.text("name");
        // Other sources may know who added something.
        if all.is_empty() && name.is_none() && (found.text("thing").is_none() || found.text("site").is_some())
        {
            let question = Outcome::question("Which repository do you mean? Please tell me its path.");
            return Some(question.noting(|memo| memo.keep("git", &ask.sentence.whole())));
        }
        let is_meant = |known: &&Repository<'_>| name.is_none_or(|name| has_all(known.folder(), name));
        if let Some(repository) = all.iter().find(is_meant)
            && let Some(outcome) = act(repository, found).await
        {
            return Some(outcome);
        }
    }
    None
}

async fn act(repository: &Repository<'_>, found: &Found<'_>) -> Option<Outcome> {
    let branch = found.text("branch").unwrap_or_default();
    let planned = match found.recipe.does {
        Action::Name => None,
        Action::Status => repository.call(Ability::ShowStatus, &[]),
        Action::Compare => repository.call(Ability::Compare, &[(TARGET, json!(branch))]),
        Action::Branch => repository.call(Ability::CreateBranch, &[(BRANCH, json!(branch))]),
        Action::Switch => {
            // "Switch to French" names no branch.
            let all = [(BRANCH_TYPE, json!("all"))];
            let listed = repository.read(Ability::ListBranches, &all).await?.ok()?;
            let mut names = listed.text().split_whitespace();
            names.find(|name| name.trim_start_matches("remotes/origin/") == branch)?;
            repository.call(Ability::SwitchBranch, &[(BRANCH, json!(branch))])
        }
        Action::Commit => return commit::answer(repository, found).await,
        Action::History => return history::answer(repository, found).await,
    };
    Some(Outcome::calls(vec![planned?]))
}
