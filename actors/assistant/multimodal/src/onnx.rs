//! ONNX Runtime: one library and one environment in a process, and the sessions of its models. Blocking.
//!
//! All models share a few threads that sleep while they wait. Two threads halve the time of a run; spinning threads,
//! the runtime's default, take the processors from everything else.

use std::num::NonZero;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use ort::environment::{Environment, GlobalThreadPoolOptions};
use ort::inputs;
use ort::session::Session;
use ort::value::Tensor;
use parking_lot::Mutex;

use crate::files::MissingFiles;

/// Most threads that work on one run of a model. All models share them.
const THREADS_MAX: usize = 4;

/// ONNX Runtime can be loaded once in a process, and fails when a second environment is made. A failure is not kept:
/// a later attempt with a better file may succeed.
static ENVIRONMENT: Mutex<Option<Environment>> = Mutex::new(None);

/// Whether this process uses the library. The first load or [`close`] decides, whichever comes first.
static IS_USED: OnceLock<bool> = OnceLock::new();

/// For the end of the process: returns whether the library is loaded or being loaded. If not, it never will be.
pub fn close() -> bool {
    *IS_USED.get_or_init(|| false)
}

/// Why a model gives nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ModelError {
    /// The runtime's library is there but cannot be used.
    #[error("cannot use ONNX Runtime in {} ({reason}); version 1.24 or newer is required", .path.display())]
    Runtime { path: PathBuf, reason: String },
    /// A file cannot be read.
    #[error("cannot read {} ({reason})", .path.display())]
    File { path: PathBuf, reason: String },
    /// The model cannot be loaded.
    #[error("cannot load the model in {} ({reason})", .path.display())]
    Model {
        /// Its folder or file.
        path: PathBuf,
        reason: String,
    },
    /// The model failed on what it was given.
    #[error("the model failed ({0})")]
    Run(String),
    /// The same, with the purpose of the model.
    #[error("the model for {job} failed ({reason})")]
    Job { job: &'static str, reason: String },
    /// Files of the model are missing.
    #[error(transparent)]
    Missing(#[from] MissingFiles),
}

impl ModelError {
    /// Names the purpose of the model that failed.
    #[must_use]
    pub fn of_job(self, job: &'static str) -> Self {
        match self {
            Self::Run(reason) => Self::Job { job, reason },
            other => other,
        }
    }
}

/// The environment of this process; the first call loads the library.
pub fn environment(library: &Path) -> Result<Environment, ModelError> {
    if !*IS_USED.get_or_init(|| true) {
        return Err(ModelError::Run("the node is stopping".to_owned()));
    }
    let mut made = ENVIRONMENT.lock();
    if let Some(environment) = made.as_ref() {
        return Ok(environment.clone());
    }
    let environment = guarded(|| -> Result<Environment, String> {
        let builder = ort::init_from(library).map_err(|error| error.to_string())?;
        builder
            .with_name("troupe")
            .with_telemetry(false)
            .with_global_thread_pool(threads().map_err(|error| error.to_string())?)
            .build()
            .map_err(|error| error.to_string())
    })
    .map_err(|reason| ModelError::Runtime {
        path: library.to_path_buf(),
        reason,
    })?;
    Ok(made.insert(environment).clone())
}

/// Idle threads sleep: spinning, the default, would take processor time from all other work. With sleeping threads, a run with two
/// threads is nearly twice as fast as with one on an idle machine, and not slower on a busy one.
fn threads() -> ort::Result<GlobalThreadPoolOptions> {
    let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
    GlobalThreadPoolOptions::default()
        .with_spin_control(false)?
        .with_intra_threads(processors.min(THREADS_MAX))
}

/// The model in this file (`.onnx` or `.ort`).
pub fn session(library: &Path, model: &Path) -> Result<Session, ModelError> {
    load(library, model, |environment| {
        Session::builder(&environment)?.commit_from_file(model)
    })
}

/// The model that `make` loads from `path`, in the environment of this process.
pub fn load<Model, E: std::fmt::Display>(
    library: &Path,
    path: &Path,
    make: impl FnOnce(Environment) -> Result<Model, E>,
) -> Result<Model, ModelError> {
    let environment = environment(library)?;
    guarded(|| make(environment)).map_err(|reason| ModelError::Model {
        path: path.to_path_buf(),
        reason,
    })
}

/// Runs a model that takes one tensor and gives one, whose shape and values are read like this; nothing is read when they are
/// not as they should be.
pub fn run<T>(
    session: &mut Session,
    shape: [usize; 4],
    values: Vec<f32>,
    read: impl FnOnce(&[i64], &[f32]) -> Option<T>,
) -> Result<T, ModelError> {
    let run = || -> Result<Option<T>, ort::Error> {
        let given = Tensor::from_array((shape, values))?;
        let outputs = session.run(inputs![given])?;
        let (shape, values) = outputs[0].try_extract_tensor::<f32>()?;
        Ok(read(shape, values))
    };
    let answer = run().map_err(|error| ModelError::Run(error.to_string()))?;
    answer.ok_or_else(|| ModelError::Run("its output has an unexpected format".to_owned()))
}

/// The libraries below panic on some broken files; a model that cannot be used must not take the node with it.
pub fn guarded<T, E: std::fmt::Display>(work: impl FnOnce() -> Result<T, E>) -> Result<T, String> {
    match catch_unwind(AssertUnwindSafe(work)) {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err("internal error".to_owned()),
    }
}

/// All of a file.
pub fn read(path: &Path) -> Result<Vec<u8>, ModelError> {
    std::fs::read(path).map_err(|error| ModelError::File {
        path: path.to_path_buf(),
        reason: error.to_string(),
    })
}
