#![allow(clippy::unwrap_used)]
//! From a server on this machine that breaks off in the middle.

use std::sync::atomic::{AtomicUsize, Ordering};

use sha2::{Digest, Sha256};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::*;

/// The behaviour of a test server.
#[derive(Clone, Copy, PartialEq)]
enum Manners {
    /// Sends at most so many bytes, then closes, and goes on where it is asked to.
    BreaksOff(usize),
    /// The same, but always starts from the beginning.
    Forgets(usize),
    /// Sends all of something else.
    Lies,
    /// Has no such file.
    HasNothing,
}

struct Server {
    url: Url,
    asked: Arc<AtomicUsize>,
}

/// Serves this content under every path. The first requests break off; from the fourth on all of it comes.
async fn serve(content: Vec<u8>, manners: Manners) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = Url::parse(&format!("http://{}/models", listener.local_addr().unwrap())).unwrap();
    let asked = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&asked);
    #[expect(
        clippy::disallowed_methods,
        reason = "a peer of the test, which ends with its runtime"
    )]
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let times = counter.fetch_add(1, Ordering::SeqCst);
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                request.push(stream.read_u8().await.unwrap());
            }
            let request = String::from_utf8(request).unwrap().to_lowercase();
            let range = request.split("range: bytes=").nth(1);
            let from = range.map(|range| range.split('-').next().unwrap().parse::<usize>().unwrap());
            let (status, from, piece) = match manners {
                Manners::HasNothing => ("404 Not Found", None, 0),
                Manners::Lies => ("200 OK", None, usize::MAX),
                Manners::Forgets(piece) => ("200 OK", None, if times < 3 { piece } else { usize::MAX }),
                Manners::BreaksOff(piece) if from.is_some() => ("206 Partial Content", from, piece),
                Manners::BreaksOff(piece) => ("200 OK", None, piece),
            };
            let body = &content[from.unwrap_or(0)..];
            let mut head = format!(
                "HTTP/1.1 {status}\r\ncontent-length: {}\r\nconnection: close\r\n",
                body.len()
            );
            if let Some(from) = from {
                head += &format!(
                    "content-range: bytes {from}-{}/{}\r\n",
                    content.len() - 1,
                    content.len()
                );
            }
            stream.write_all(format!("{head}\r\n").as_bytes()).await.unwrap();
            // Who was lied to may be gone.
            let _ = stream.write_all(&body[..piece.min(body.len())]).await;
            let _ = stream.shutdown().await;
        }
    });
    Server { url, asked }
}

struct Shelf {
    _folder: tempfile::TempDir,
    target: PathBuf,
    models: Models,
}

/// Models of which one, `ours`, has one file with this digest.
fn shelf(server: &Server, right: &[u8], member: Option<&str>) -> Shelf {
    let folder = tempfile::tempdir().unwrap();
    let list = folder.path().join("list.json");
    let digest = hex::encode(Sha256::digest(right));
    let file = match member {
        None => format!(
            r#""path": "ours/model.onnx", "sha256": "{digest}", "size_bytes": {}"#,
            right.len()
        ),
        Some(member) => format!(
            r#""path": "ours/model.onnx", "sha256": "{digest}", "member": "{member}", "url": "https://example.com/a.tgz""#
        ),
    };
    let text = format!(
        r#"{{"models": [{{"name": "ours", "purpose": "", "licence": "MIT", "publisher": "us", "files": [{{{file}}}]}}]}}"#
    );
    std::fs::write(&list, text).unwrap();
    let target = folder.path().join("models");
    let models = Models::new(ModelSettings {
        folders: vec![target.clone()],
        target: target.clone(),
        mirror: Some(server.url.clone()),
        list: Some(list),
    });
    Shelf {
        _folder: folder,
        target,
        models,
    }
}

fn content() -> Vec<u8> {
    (0..300_000_u32)
        .map(|number| (number.wrapping_mul(2_654_435_761) >> 24) as u8)
        .collect()
}

fn is_present(models: &Models) -> bool {
    let shelf = models.list().unwrap();
    shelf
        .models
        .iter()
        .any(|model| model.name == "ours" && model.is_present)
}

#[tokio::test]
async fn interrupted_download_is_resumed() {
    let content = content();
    let server = serve(content.clone(), Manners::BreaksOff(100_000)).await;
    let shelf = shelf(&server, &content, None);
    assert!(!is_present(&shelf.models));
    let mut steps = Vec::new();
    shelf
        .models
        .fetch("ours", &mut |step| steps.push(step))
        .await
        .unwrap();
    assert!(is_present(&shelf.models));
    assert_eq!(
        std::fs::read(shelf.target.join("ours/model.onnx")).unwrap(),
        content
    );
    assert_eq!(server.asked.load(Ordering::SeqCst), 3);
    let is_told = |step: &FetchStep| {
        matches!(
            step,
            FetchStep::Fetching {
                size_bytes: Some(300_000),
                ..
            }
        )
    };
    assert!(steps.len() >= 3 && steps.iter().all(is_told), "{steps:?}");
    // What is there is not asked for again.
    shelf.models.fetch("ours", &mut |_| ()).await.unwrap();
    assert_eq!(server.asked.load(Ordering::SeqCst), 3);
}

#[tokio::test]
async fn nodes_that_share_a_folder_download_a_file_once() {
    let content = content();
    let server = serve(content.clone(), Manners::BreaksOff(usize::MAX)).await;
    let shelf = shelf(&server, &content, None);
    let fetch = async || {
        let models = Models::new(shelf.models.0.settings.clone());
        models.fetch("ours", &mut |_| ()).await.unwrap();
    };
    tokio::join!(fetch(), fetch(), fetch());
    assert_eq!(server.asked.load(Ordering::SeqCst), 1);
    assert_eq!(
        std::fs::read(shelf.target.join("ours/model.onnx")).unwrap(),
        content
    );
}

#[tokio::test]
async fn download_restarts_if_the_server_cannot_resume() {
    let content = content();
    let server = serve(content.clone(), Manners::Forgets(100_000)).await;
    let shelf = shelf(&server, &content, None);
    shelf.models.fetch("ours", &mut |_| ()).await.unwrap();
    assert_eq!(
        std::fs::read(shelf.target.join("ours/model.onnx")).unwrap(),
        content
    );
}

#[tokio::test]
async fn file_with_a_wrong_digest_is_not_installed() {
    let content = content();
    let server = serve(vec![7; content.len()], Manners::Lies).await;
    let shelf = shelf(&server, &content, None);
    let error = shelf.models.fetch("ours", &mut |_| ()).await.unwrap_err();
    assert!(matches!(error, FetchError::Changed { .. }), "{error}");
    assert_eq!(error.code(), Code::ModelUnavailable);
    assert!(
        std::fs::read_dir(shelf.target.join("ours"))
            .unwrap()
            .next()
            .is_none()
    );
    let server = serve(Vec::new(), Manners::HasNothing).await;
    let shelf = self::shelf(&server, &content, None);
    let error = shelf.models.fetch("ours", &mut |_| ()).await.unwrap_err();
    assert!(error.to_string().contains("ours/model.onnx: HTTP 404"), "{error}");
    assert_eq!(server.asked.load(Ordering::SeqCst), 1);
}

#[tokio::test]
async fn a_library_is_taken_out_of_its_archive() {
    let mut builder = tar::Builder::new(flate2::write::GzEncoder::new(
        Vec::new(),
        flate2::Compression::fast(),
    ));
    for (name, content) in [("a/readme", b"no".as_slice()), ("a/lib/library.so", b"yes")] {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(0o644);
        builder.append_data(&mut header, name, content).unwrap();
    }
    let archive = builder.into_inner().unwrap().finish().unwrap();
    let server = serve(archive.clone(), Manners::BreaksOff(usize::MAX)).await;
    let shelf = shelf(&server, &archive, Some("a/lib/library.so"));
    shelf.models.fetch("ours", &mut |_| ()).await.unwrap();
    let files: Vec<_> = std::fs::read_dir(shelf.target.join("ours")).unwrap().collect();
    assert_eq!(files.len(), 1);
    assert_eq!(
        std::fs::read(shelf.target.join("ours/model.onnx")).unwrap(),
        b"yes"
    );
}
