//! New, renamed and moved files. None of them takes the place of another file.

use serde_json::json;

use super::folders::{self, File};
use super::request::{Action, FILES, Request, Stop, Tried, calling, fits, only, unchanged};
use crate::asking::abilities::{self, DESTINATION, PATH, SOURCE};
use crate::asking::{Ability, Outcome};

/// The file with this path, in a folder or else in the folder of a server.
fn placed(request: &Request<'_>, folder: Option<File>, path: &str) -> Tried<File> {
    let path = path.trim_start_matches("./").trim_end_matches('/');
    fits(!path.contains(['~', '\\']) && path.split('/').all(|part| part != ".."))?;
    let (folder, name) = match (folder, path.rsplit_once('/')) {
        (Some(folder), _) => fits(!path.starts_with('/')).map(|()| (folder, path))?,
        (None, Some((parent, name))) if !parent.is_empty() => (only(request.listing.named(parent))?, name),
        (None, Some(_)) => return Err(Stop::Unfit),
        (None, None) => (only(request.listing.roots.iter().collect())?, path),
    };
    fits(folder.is_folder && !name.is_empty()).map(|()| folder.child(name))
}

/// The listing may lack the folder, and many file systems ignore case.
async fn exists(request: &Request<'_>, file: &File) -> Tried<bool> {
    let (entries, _) = folders::entries(request.ask.tools, &file.parent()).await?;
    let name = file.own_name().to_lowercase();
    Ok(entries.iter().any(|one| one.own_name().to_lowercase() == name))
}

pub async fn create(request: &Request<'_>) -> Tried {
    let tools = request.ask.tools;
    let name = request.found.text("new").unwrap_or_default();
    let text = request
        .has("text")
        .then(|| request.dictated("text"))
        .transpose()?;
    fits(!FILES.is("no_name", &request.words(name)))?;
    let mut file = match request.listing.named(name) {
        known if !known.is_empty() && !request.does(Action::Create) => only(known)?,
        _ if request.does(Action::Overwrite) => return Err(Stop::Unfit),
        _ => placed(request, request.folder()?, name)?,
    };
    if !request.does(Action::Overwrite) && exists(request, &file).await? {
        fits(request.does(Action::Create))?;
        return Err(unchanged(format!("{file} already exists")));
    }
    file.is_folder = request.has("dir");
    let path = [(PATH, json!(file.path))];
    if file.is_folder {
        let call = folders::planned(tools, &file, Ability::CreateFolder, &path);
        return calling(call, format!("Created {file}."), &file);
    }
    if let Some(text) = text.or(request.has("empty").then_some("")) {
        return calling(
            folders::write(tools, &file, text),
            format!("Saved {file}."),
            &file,
        );
    }
    let tool = tools.at(&file.server, Ability::WriteFile).ok_or(Stop::Unfit)?;
    let known = abilities::name_of(tool, PATH).map(|name| (name, json!(file.path)));
    let question = format!("What should {file} say?");
    Ok(Outcome::form(
        question,
        tool,
        known.into_iter().collect(),
        "a file",
    ))
}

pub async fn relocate(request: &Request<'_>) -> Tried {
    let (file, folder) = match (request.file()?, request.folder()?) {
        (Some(file), folder) => (file, folder),
        (None, folder) => (folder.ok_or(Stop::Unfit)?, None),
    };
    let beside = |name: &str| placed(request, Some(file.parent()), name);
    let mut new = match request.found.text("new") {
        Some(name) if name.contains('/') => placed(request, None, name)?,
        // A folder gets no extension, and a file keeps its own.
        Some(name) if file.is_folder => fits(!name.contains('.')).and_then(|()| beside(name))?,
        Some(name) if name.contains('.') => beside(name)?,
        Some(name) => beside(&file.own_name().replacen(file.stem(), name, 1))?,
        None => folder.ok_or(Stop::Unfit)?.child(file.own_name()),
    };
    new.is_folder = file.is_folder;
    fits(new.server == file.server && !file.name.is_empty())?;
    if exists(request, &new).await? {
        return Err(unchanged(format!("{new} already exists")));
    }
    let paths = [(SOURCE, json!(file.path)), (DESTINATION, json!(new.path))];
    let call = folders::planned(request.ask.tools, &file, Ability::MoveFile, &paths);
    let verb = if request.does(Action::Move) {
        "Moved"
    } else {
        "Renamed"
    };
    calling(call, format!("{verb} {file} to {new}."), &new)
}
