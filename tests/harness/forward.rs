//! A door that leads elsewhere: what connects to one address is connected to another, bytes untouched.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::Instant;

const CHUNK_BYTES: usize = 16 * 1024;
const CHUNKS_UNDER_WAY_MAX: usize = 4_096;

/// Such a door; it closes when dropped.
pub struct Forward {
    connections: Arc<AtomicUsize>,
    serving: JoinHandle<()>,
}

impl Forward {
    /// Listens at `from`, which must be free, and forwards each connection to `to`.
    pub async fn start(from: &str, to: &str) -> Self {
        let listener = TcpListener::bind(from).await;
        Self::of(listener.unwrap_or_else(|error| panic!("{from}: {error}")), to)
    }

    /// Forwards each connection of this listener to `to`, first those that wait already.
    pub fn of(listener: TcpListener, to: &str) -> Self {
        Self::distant(listener, to, Duration::ZERO)
    }

    /// As [`Self::of`], over a line with this round-trip time.
    pub fn distant(listener: TcpListener, to: &str, round_trip: Duration) -> Self {
        let connections = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&connections);
        let to = to.to_owned();
        let serving = tokio::spawn(async move {
            let mut passing = JoinSet::new();
            while let Ok((mut near, _)) = listener.accept().await {
                let Ok(mut far) = TcpStream::connect(&to).await else {
                    continue;
                };
                counted.fetch_add(1, Ordering::Relaxed);
                passing.spawn(async move {
                    near.set_nodelay(true).and(far.set_nodelay(true))?;
                    let (from_near, to_near) = near.split();
                    let (from_far, to_far) = far.split();
                    let delay = round_trip / 2;
                    tokio::try_join!(pass(from_near, to_far, delay), pass(from_far, to_near, delay))
                });
            }
        });
        Self { connections, serving }
    }

    /// How many connections it led to the other address so far.
    pub fn connections(&self) -> usize {
        self.connections.load(Ordering::Relaxed)
    }
}

/// Passes each byte on after the delay, and then the end of the stream.
async fn pass(mut from: ReadHalf<'_>, mut to: WriteHalf<'_>, delay: Duration) -> std::io::Result<()> {
    let (sender, mut under_way) = tokio::sync::mpsc::channel(CHUNKS_UNDER_WAY_MAX);
    let reading = async move {
        let mut chunk = vec![0; CHUNK_BYTES];
        while let Ok(bytes @ 1..) = from.read(&mut chunk).await {
            let _ = sender
                .send((Instant::now() + delay, chunk[..bytes].to_vec()))
                .await;
        }
        Ok(())
    };
    let writing = async move {
        while let Some((due, chunk)) = under_way.recv().await {
            tokio::time::sleep_until(due).await;
            to.write_all(&chunk).await?;
        }
        to.shutdown().await
    };
    tokio::try_join!(reading, writing).map(drop)
}

impl Drop for Forward {
    fn drop(&mut self) {
        self.serving.abort();
    }
}
