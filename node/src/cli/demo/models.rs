//! The person's own models. All nodes of the demo use and fill the folder that `troupe model fetch` fills, so nothing is downloaded
//! twice, and the models outlast the demo.

use std::path::{self, Path, PathBuf};

use troupe_config::{self as config, Config, Flags};
use troupe_multimodal::files::folder_to_fill;

use super::OUTPUT;

/// The settings of the demo's nodes that concern models.
pub struct DemoModels {
    /// The folder into which models are installed.
    pub folder: PathBuf,
    /// Environment variables of each node.
    pub environment: Vec<(String, String)>,
}

impl DemoModels {
    /// `flags` name the person's settings and data folder. Without a home folder, the models go into `temporary`.
    pub fn find(flags: &Flags, temporary: &Path) -> Self {
        let settings = config::load(flags, config::environment()).unwrap_or_else(|_| {
            // The demo must start whatever the state of the person's own node.
            OUTPUT.note("Your settings are invalid, so the demo ignores their model folder and mirror; see `troupe doctor`.");
            Config::default()
        });
        let data = flags.data.clone().or_else(|| settings.data_dir().ok());
        let data = data.unwrap_or_else(|| temporary.to_owned());
        let usual = absolute(&folder_to_fill(None, &data));
        let folder = match settings.router.model_dir.as_str() {
            "" => usual.clone(),
            configured => absolute(Path::new(configured)),
        };
        let mut environment = vec![
            variable("TROUPE_ROUTER_MODEL_DIR", &folder),
            variable("TROUPE_MODELS", &usual),
        ];
        if !settings.models.list_file.is_empty() {
            let list = absolute(Path::new(&settings.models.list_file));
            environment.push(variable("TROUPE_MODELS_LIST_FILE", &list));
        }
        if let Some(mirror) = settings.models.mirror_url.get() {
            environment.push(("TROUPE_MODELS_MIRROR_URL".to_owned(), mirror.to_string()));
        }
        Self { folder, environment }
    }
}

/// The nodes have another working directory.
fn absolute(relative: &Path) -> PathBuf {
    path::absolute(relative).unwrap_or_else(|_| relative.to_owned())
}

fn variable(name: &str, value: &Path) -> (String, String) {
    (name.to_owned(), value.display().to_string())
}
