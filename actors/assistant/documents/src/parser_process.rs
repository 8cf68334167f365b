//! Reads files in a separate process, because their content is untrusted. A file that takes too much memory or time, or
//! crashes the reader, affects no other file.
//!
//! The process is this program with a hidden command. It reads one file from standard input and writes the result as
//! [frames](troupe_reading::frames). Unit tests use a thread instead.

use std::fs::File;
use std::io::{self, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::process::{Child, ChildStdout, Command};
use tokio::sync::{Semaphore, mpsc};

use troupe_reading::frames::{Frame, HEAD_BYTES};
use troupe_reading::{Kind, Part, ReadError, rendering};
use troupe_runtime::Deadline;

/// The command of the program that reads a file; hidden from people.
pub const COMMAND: &str = "read-document";
/// Timeout for the next part of a document. The first page of a long PDF takes longest, because all pages are scanned first.
const PART_TIMEOUT: Duration = Duration::from_secs(120);
/// Memory limit of the process, in bytes.
const MEMORY_BYTES_MAX: u64 = 1024 * 1024 * 1024;
/// Makes the allocator reserve memory in small portions (in KiB): reserved memory counts towards the limit.
pub const RESERVE: (&str, &str) = ("MIMALLOC_ARENA_RESERVE", "32768");
/// Limit on processor time, in seconds; it also ends a process whose node has failed.
const WORK_SECONDS_MAX: u64 = 1_800;
/// Readers recurse into nested content.
const STACK_BYTES: usize = 64 * 1024 * 1024;
/// Parts that wait to be taken.
const PARTS_WAITING_MAX: usize = 2;
/// Timeout for the picture of a page, with the wait for its turn.
const RENDER_TIMEOUT: Duration = Duration::from_secs(30);
/// Pages that are drawn at the same time, each within [`MEMORY_BYTES_MAX`].
const RENDERINGS_MAX: usize = 2;
/// What the command has in place of a kind for [`ParserJob::Render`].
const RENDER: &str = "render";

/// What a reader does with its file.
enum ParserJob {
    /// Reads a file of this kind, and of this encoding if one was declared.
    Read(Kind, Option<String>),
    /// Draws this page of a PDF.
    Render(u32),
}

impl ParserJob {
    /// The argument of [`COMMAND`].
    fn argument(&self) -> String {
        match self {
            Self::Read(kind, None) => kind.to_string(),
            Self::Read(kind, Some(charset)) => format!("{kind};{charset}"),
            Self::Render(page) => format!("{RENDER};{page}"),
        }
    }

    fn of(argument: &str) -> Option<Self> {
        Some(match argument.split_once(';') {
            Some((RENDER, page)) => Self::Render(page.parse().ok()?),
            Some((kind, charset)) => Self::Read(kind.parse().ok()?, Some(charset.to_owned())),
            None => Self::Read(argument.parse().ok()?, None),
        })
    }
}

/// Where files are parsed. Cheap to clone.
#[derive(Debug, Clone)]
pub enum DocumentParser {
    /// This program, which understands [`COMMAND`].
    Program(PathBuf),
    /// A thread of this process.
    Thread,
}

/// A file that is being read. Dropping it stops the reader.
pub struct RunningParse(ParserChild);

enum ParserChild {
    Process { stdout: ChildStdout, _child: Child },
    Thread(mpsc::Receiver<Frame>),
}

impl DocumentParser {
    /// Begins to read a file of this kind, and of this encoding if one was declared.
    ///
    /// # Errors
    /// When the program cannot be started, or the file not opened.
    pub fn read(&self, kind: Kind, charset: Option<&str>, file: &Path) -> Result<RunningParse, ReadError> {
        self.start(ParserJob::Read(kind, charset.map(str::to_owned)), file)
    }

    /// The parts that [`rendering::render`] gives for a page of a PDF.
    ///
    /// # Errors
    /// When the page cannot be drawn, or not in time.
    pub async fn render(&self, file: &Path, page: u32, deadline: Deadline) -> Result<Vec<Part>, ReadError> {
        static TURNS: Semaphore = Semaphore::const_new(RENDERINGS_MAX);
        let rendered = async {
            let _turn = TURNS.acquire().await;
            let mut reading = self.start(ParserJob::Render(page), file)?;
            let mut parts = Vec::new();
            while let Some(part) = reading.next().await? {
                parts.push(part);
            }
            Ok::<_, ReadError>(parts)
        };
        let deadline = deadline.earlier(Deadline::within(RENDER_TIMEOUT));
        match tokio::time::timeout_at(deadline.instant(), rendered).await {
            Ok(parts) => parts,
            Err(_) => Err(ReadError::TooMuch(format!(
                "Troupe could not draw page {page} in time; use read_document to read its text"
            ))),
        }
    }

    fn start(&self, job: ParserJob, file: &Path) -> Result<RunningParse, ReadError> {
        let unstarted = |error: io::Error| ReadError::NotBegun(error.to_string());
        let file = File::open(file).map_err(unstarted)?;
        match self {
            Self::Program(program) => {
                let mut child = Command::new(program)
                    .arg(COMMAND)
                    .arg(job.argument())
                    .env_clear()
                    .env(RESERVE.0, RESERVE.1)
                    .stdin(Stdio::from(file))
                    .stdout(Stdio::piped())
                    .stderr(Stdio::null())
                    .kill_on_drop(true)
                    .spawn()
                    .map_err(unstarted)?;
                let stdout = child.stdout.take();
                let stdout = stdout.ok_or_else(|| {
                    ReadError::NotBegun("the output of the reader process is not available".to_owned())
                })?;
                Ok(RunningParse(ParserChild::Process {
                    stdout,
                    _child: child,
                }))
            }
            Self::Thread => {
                let (parts, taken) = mpsc::channel(PARTS_WAITING_MAX);
                let work = move || {
                    serve(&job, file, |frame| {
                        parts
                            .blocking_send(frame)
                            .map_err(|_| io::ErrorKind::BrokenPipe.into())
                    })
                };
                std::thread::Builder::new()
                    .name("read document".to_owned())
                    .stack_size(STACK_BYTES)
                    .spawn(work)
                    .map_err(unstarted)?;
                Ok(RunningParse(ParserChild::Thread(taken)))
            }
        }
    }
}

impl RunningParse {
    /// The next part; nothing after the last.
    ///
    /// # Errors
    /// [`ReadError`]: the file cannot be read, or not to its end.
    pub async fn next(&mut self) -> Result<Option<Part>, ReadError> {
        let next = async {
            match &mut self.0 {
                ParserChild::Process { stdout, .. } => frame_of(stdout).await.ok(),
                ParserChild::Thread(parts) => parts.recv().await,
            }
        };
        match tokio::time::timeout(PART_TIMEOUT, next).await {
            Ok(Some(Frame::Part(part))) => Ok(Some(part)),
            Ok(Some(Frame::End(ended))) => ended.map(|()| None),
            Ok(None) => Err(ReadError::TooMuch(format!(
                "Troupe could not read the file. The file probably needs more than {} MB of memory; split the file",
                MEMORY_BYTES_MAX >> 20
            ))),
            Err(_) => Err(ReadError::TooMuch(format!(
                "Troupe could not read a page or part of the file within {} s. Split the file",
                PART_TIMEOUT.as_secs()
            ))),
        }
    }
}

async fn frame_of(stdout: &mut ChildStdout) -> io::Result<Frame> {
    let mut head = [0; HEAD_BYTES];
    stdout.read_exact(&mut head).await?;
    let length = Frame::length(&head)?;
    let mut content = Vec::new();
    stdout.take(length as u64).read_to_end(&mut content).await?;
    if content.len() < length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Frame::decode(&head, content)
}

/// Runs the command [`COMMAND`]: reads a file from standard input. The argument is `KIND`, `KIND;ENCODING` or `render;PAGE`.
/// Returns whether the argument is valid.
pub fn serve_process(argument: &str) -> bool {
    let Some(job) = ParserJob::of(argument) else {
        return false;
    };
    limit_process(MEMORY_BYTES_MAX, WORK_SECONDS_MAX);
    let work = move || {
        let mut stdout = io::stdout().lock();
        serve(&job, io::stdin().lock(), |frame| frame.write(&mut stdout));
    };
    let reader = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(work);
    reader.is_ok_and(|reader| reader.join().is_ok())
}

fn serve(job: &ParserJob, mut file: impl Read, mut give: impl FnMut(Frame) -> io::Result<()>) {
    let mut bytes = Vec::new();
    let outcome = match file.read_to_end(&mut bytes) {
        Err(error) => Err(ReadError::Damaged(error.to_string())),
        Ok(_) => {
            let mut sink = |part| give(Frame::Part(part)).map_err(|_| ReadError::Stopped);
            let read = catch_unwind(AssertUnwindSafe(|| match job {
                ParserJob::Read(kind, charset) => {
                    troupe_reading::read(*kind, charset.as_deref(), bytes, &mut sink)
                }
                ParserJob::Render(page) => rendering::render(bytes, *page, &mut sink),
            }));
            read.unwrap_or_else(|_| {
                Err(ReadError::TooMuch(
                    "an internal error occurred while Troupe read the file. If another program can open the file, save \
                     it again there"
                        .to_owned(),
                ))
            })
        }
    };
    // The receiver may be gone.
    let _ = give(Frame::End(outcome));
}

/// Limits the further memory and the processor time of this process.
pub fn limit_process(memory_bytes_max: u64, work_seconds_max: u64) {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, setrlimit};
        for (resource, most) in [
            (Resource::Data, held_bytes() + memory_bytes_max),
            (Resource::Cpu, work_seconds_max),
            (Resource::Core, 0),
        ] {
            let limit = Rlimit {
                current: Some(most),
                maximum: Some(most),
            };
            // If the limit cannot be set, the timeout remains.
            let _ = setrlimit(resource, limit);
        }
    }
}

/// The memory that this process has already reserved, in bytes.
#[cfg(unix)]
fn held_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmData:"));
    let kibibytes = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<u64>().ok());
    kibibytes.unwrap_or_default() * 1024
}
