//! The small language model in the node, where the program was built with one and its file is there.

use std::{path::PathBuf, sync::Arc};

use troupe_phrasebook::routing::planner::Planner;

/// Whether this program can run one.
pub const HAS_ENGINE: bool = cfg!(feature = "embedded-llm");

/// A planner with the model from the first of these folders that has it.
#[cfg(feature = "embedded-llm")]
pub fn embedded_planner(folders: &[PathBuf]) -> Option<Arc<dyn Planner>> {
    use troupe_embedded_llm::LanguageModel;
    use troupe_phrasebook::routing::planner::{embedded::EmbeddedPlanner, file};

    let file = file::find(folders)?;
    Some(EmbeddedPlanner::new(LanguageModel::new(file)))
}

/// None: this program was built without the engine.
#[cfg(not(feature = "embedded-llm"))]
pub fn embedded_planner(_: &[PathBuf]) -> Option<Arc<dyn Planner>> {
    None
}
