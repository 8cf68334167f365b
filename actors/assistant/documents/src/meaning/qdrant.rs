//! A Qdrant server that compares passages for all nodes: these hold the words of passages in memory, but not their vectors.
//!
//! Each passage is a point there. Its id says which it is: the first 14 bytes of its segment's SHA-256 and its number in two, so
//! that the same passage has the same id on every node, and an answer needs only ids and scores.
//!
//! Troupe deletes only a collection that this cluster has created. Qdrant 1.10 has no metadata for collections, so the mark is a
//! payload index with the cluster's fingerprint in its name.
//!
//! Source: <https://qdrant.tech/documentation/concepts/>.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use parking_lot::Mutex;
use qdrant_client::qdrant::point_id::PointIdOptions;
use qdrant_client::qdrant::vectors_config::Config;
use qdrant_client::qdrant::{
    Condition, CreateCollectionBuilder, CreateFieldIndexCollectionBuilder, DeletePointsBuilder, Distance,
    FieldType, Filter, PointId, PointStruct, QueryBatchPointsBuilder, QueryPointsBuilder,
    ScrollPointsBuilder, UpsertPointsBuilder, VectorParamsBuilder,
};
use qdrant_client::{Payload, Qdrant, QdrantError};
use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::retry::Backoff;
use troupe_runtime::blocking;
use troupe_store::BlobId;
use url::Url;
use uuid::Uuid;

use super::{PassageIndex, SearchedSegment, all};
use crate::index::{CANDIDATES, IndexSegment, LexicalScores, PassageMatch, PassageSimilarity, SearchQuery};

/// Longest time for anything but a search.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Pauses after failed requests.
pub(crate) const BACKOFF: Backoff = Backoff {
    first: Duration::from_secs(5),
    max: Duration::from_secs(30),
};
/// Passages that are written at once.
const WRITTEN_TOGETHER: usize = 256;
/// Ids that are read at once.
const READ_TOGETHER: u32 = 1_000;
/// Payload of a point: the first eight bytes of its segment's SHA-256, as a number …
const SEGMENT: &str = "segment";
/// … and this mark, for the first and the last point of a segment.
const IS_END: &str = "is_end";
const YES: i64 = 1;
/// Begins the name of the payload index that says which cluster has created the collection.
const CREATOR: &str = "troupe_cluster_";

/// Why passages cannot be written.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CollectionError {
    #[error("{}", describe(.0))]
    Server(#[from] QdrantError),
    #[error(
        "the collection `{0}` {1}, and Troupe changes only its own data. Name another collection in documents.qdrant_collection, or delete this one"
    )]
    Foreign(String, &'static str),
}

/// An existing collection.
struct QdrantCollection {
    /// Numbers in each vector; nothing for named vectors.
    dimensions: Option<u64>,
    /// The fingerprint of the cluster that has created it.
    creator: Option<String>,
}

/// Where the server is.
#[derive(Debug, Clone)]
pub struct QdrantSettings {
    pub url: Url,
    /// The name of the collection, which is created if it does not exist.
    pub collection: String,
    pub api_key: Option<SecretString>,
    /// Timeout of a search.
    pub timeout: Duration,
}

pub(crate) struct QdrantIndex {
    client: Qdrant,
    collection: String,
    timeout: Duration,
    /// The end of the pause that the server has requested of searches.
    searches_from: Mutex<Instant>,
}

/// What stands for a segment there: the first 14 bytes of its SHA-256, and two that are zero.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct SegmentKey(u128);

const PASSAGE_BITS: u32 = u16::BITS;

impl SegmentKey {
    /// Of the segment in this blob.
    pub fn of(id: &BlobId) -> Self {
        // A blob's id is 64 hex digits.
        let first = id.as_str().get(..32).unwrap_or_default();
        let number = u128::from_str_radix(first, 16).unwrap_or_default();
        Self(number >> PASSAGE_BITS << PASSAGE_BITS)
    }

    fn passage(self, number: u32) -> PointId {
        Uuid::from_u128(self.0 | u128::from(number as u16)).into()
    }

    /// The segment and the passage that a point is.
    fn read(id: PointId) -> Option<(Self, u32)> {
        let Some(PointIdOptions::Uuid(text)) = id.point_id_options else {
            return None;
        };
        let number = text.parse::<Uuid>().ok()?.as_u128();
        let key = Self(number >> PASSAGE_BITS << PASSAGE_BITS);
        Some((key, u32::from(number as u16)))
    }

    /// The value by which the points of the segment are filtered.
    fn filtered(self) -> i64 {
        (self.0 >> u64::BITS) as i64
    }
}

impl QdrantIndex {
    /// Creates the client without connecting to the server.
    ///
    /// # Errors
    /// When its address cannot be used.
    pub fn new(settings: QdrantSettings) -> Result<Self, QdrantError> {
        let key = settings
            .api_key
            .as_ref()
            .map(|key| key.expose_secret().to_owned());
        let client = Qdrant::from_url(settings.url.as_str())
            .api_key(key)
            .timeout(REQUEST_TIMEOUT)
            .skip_compatibility_check()
            .build()?;
        Ok(Self {
            client,
            collection: settings.collection,
            timeout: settings.timeout,
            searches_from: Mutex::new(Instant::now()),
        })
    }

    /// The segments that the server has, and whether with all their passages: these are written from the last to the first, so
    /// with the first there are all.
    pub(crate) async fn segments(&self, cluster: &str) -> Result<HashMap<SegmentKey, bool>, CollectionError> {
        let mut segments = HashMap::new();
        if self.existing(cluster).await?.is_none() {
            return Ok(segments);
        }
        let mut from: Option<PointId> = None;
        loop {
            let page = ScrollPointsBuilder::new(&self.collection)
                .filter(Filter::must([Condition::matches(IS_END, YES)]))
                .limit(READ_TOGETHER)
                .with_payload(false);
            let page = match from.take() {
                Some(from) => page.offset(from),
                None => page,
            };
            let page = self.client.scroll(page).await?;
            for (key, passage) in page
                .result
                .into_iter()
                .filter_map(|point| SegmentKey::read(point.id?))
            {
                *segments.entry(key).or_default() |= passage == 0;
            }
            from = page.next_page_offset;
            if from.is_none() {
                return Ok(segments);
            }
        }
    }

    /// Creates the collection for vectors of this segment's size, and replaces the one that this cluster created for another model.
    pub async fn prepare(&self, like: &IndexSegment, cluster: &str) -> Result<(), CollectionError> {
        let dimensions = like.vector(0).map_or(0, |vector| vector.len() as u64);
        let existing = self.existing(cluster).await?;
        if existing
            .as_ref()
            .is_none_or(|existing| existing.dimensions != Some(dimensions))
        {
            if let Some(existing) = existing {
                if existing.creator.is_none() {
                    return Err(self.foreign("has vectors of another size"));
                }
                tracing::warn!(collection = %self.collection, "the embedding model has changed; replacing the Qdrant collection");
                self.client.delete_collection(&self.collection).await?;
            }
            let vectors = VectorParamsBuilder::new(dimensions, Distance::Cosine);
            let collection = CreateCollectionBuilder::new(&self.collection).vectors_config(vectors);
            self.client.create_collection(collection).await?;
            self.index(&format!("{CREATOR}{cluster}")).await?;
        }
        self.index(SEGMENT).await?;
        Ok(self.index(IS_END).await?)
    }

    /// Creates a payload index. An existing one stays unchanged.
    async fn index(&self, field: &str) -> Result<(), QdrantError> {
        let index = CreateFieldIndexCollectionBuilder::new(&self.collection, field, FieldType::Integer);
        self.client.create_field_index(index.wait(true)).await.map(drop)
    }

    /// The collection, if it exists. That of another cluster is refused: each cluster would remove the other's passages.
    async fn existing(&self, cluster: &str) -> Result<Option<QdrantCollection>, CollectionError> {
        if !self.client.collection_exists(&self.collection).await? {
            return Ok(None);
        }
        let info = self.client.collection_info(&self.collection).await?;
        let info = info.result.unwrap_or_default();
        let creator = info
            .payload_schema
            .keys()
            .find_map(|field| field.strip_prefix(CREATOR));
        if creator.is_some_and(|creator| creator != cluster) {
            return Err(self.foreign("belongs to another cluster"));
        }
        let dimensions = match info
            .config
            .and_then(|config| config.params?.vectors_config?.config)
        {
            Some(Config::Params(params)) => Some(params.size),
            _ => None,
        };
        let creator = creator.map(str::to_owned);
        Ok(Some(QdrantCollection { dimensions, creator }))
    }

    fn foreign(&self, why: &'static str) -> CollectionError {
        CollectionError::Foreign(self.collection.clone(), why)
    }

    /// Writes all passages of a segment, the first one last.
    pub async fn put(&self, key: SegmentKey, segment: &IndexSegment) -> Result<(), QdrantError> {
        let last = segment.len().saturating_sub(1);
        let point = |number: usize| {
            let mut payload = Payload::new();
            payload.insert(SEGMENT, key.filtered());
            if number == 0 || number == last {
                payload.insert(IS_END, YES);
            }
            let vector = segment.vector(number)?;
            Some(PointStruct::new(key.passage(number as u32), vector, payload))
        };
        let numbers: Vec<usize> = (0..segment.len()).rev().collect();
        for together in numbers.chunks(WRITTEN_TOGETHER) {
            let points: Vec<PointStruct> = together.iter().copied().filter_map(point).collect();
            let written = UpsertPointsBuilder::new(&self.collection, points).wait(true);
            self.client.upsert_points(written).await?;
        }
        Ok(())
    }

    pub async fn remove(&self, keys: &[SegmentKey]) -> Result<(), QdrantError> {
        let removed = DeletePointsBuilder::new(&self.collection)
            .points(of_segments(keys.iter().copied()))
            .wait(true);
        self.client.delete_points(removed).await?;
        Ok(())
    }

    /// The passages whose meaning is nearest to what is asked, and how near those are that are the best by their words.
    async fn near(
        &self,
        asked: Vec<f32>,
        searched: &[SearchedSegment],
        worded: &LexicalScores,
    ) -> Result<Vec<PassageSimilarity>, QdrantError> {
        let keys: Vec<SegmentKey> = searched.iter().map(|one| SegmentKey::of(&one.id)).collect();
        // Two documents with the same text have one segment.
        let mut numbers: HashMap<SegmentKey, Vec<usize>> = HashMap::new();
        for (number, key) in keys.iter().enumerate() {
            numbers.entry(*key).or_default().push(number);
        }
        let best = worded
            .best()
            .filter_map(|(segment, passage)| Some(keys.get(segment)?.passage(passage)));
        let best: Vec<PointId> = best.collect();
        let query = |filter, limit: usize| {
            let query = QueryPointsBuilder::new(&self.collection).query(asked.clone());
            query
                .filter(filter)
                .limit(limit as u64)
                .with_payload(false)
                .build()
        };
        let mut queries = vec![query(of_segments(numbers.keys().copied()), CANDIDATES)];
        if !best.is_empty() {
            let count = best.len();
            queries.push(query(Filter::must([Condition::has_id(best)]), count));
        }
        let queries = QueryBatchPointsBuilder::new(&self.collection, queries);
        let answers = self.client.query_batch(queries).await?.result;
        let points = answers.into_iter().flat_map(|answer| answer.result);
        let near = points.filter_map(|point| {
            let (key, passage) = SegmentKey::read(point.id?)?;
            let cosine = point.score;
            let near = move |segment: &usize| PassageSimilarity {
                segment: *segment,
                passage,
                cosine,
            };
            Some(numbers.get(&key)?.iter().map(near).collect::<Vec<_>>())
        });
        Ok(near.flatten().collect())
    }

    /// The same, or nothing if the server fails, times out or has requested a pause. No search is repeated, because a person waits.
    async fn near_in_time(
        &self,
        asked: Option<Vec<f32>>,
        searched: &[SearchedSegment],
        worded: &LexicalScores,
    ) -> Option<Vec<PassageSimilarity>> {
        if Instant::now() < *self.searches_from.lock() {
            return None;
        }
        let near = tokio::time::timeout(self.timeout, self.near(asked?, searched, worded)).await;
        let reason = match near {
            Ok(Ok(near)) => return Some(near),
            Ok(Err(error)) => {
                if let requested @ Some(_) = requested_pause(&error) {
                    *self.searches_from.lock() =
                        Instant::now() + BACKOFF.pause_at_least(requested, 0, fastrand::f64());
                }
                describe(&error)
            }
            Err(_) => format!("no response within {} ms", self.timeout.as_millis()),
        };
        tracing::warn!(%reason, "Qdrant search failed; using keyword search only");
        None
    }
}

impl PassageIndex for QdrantIndex {
    fn held(&self, segment: IndexSegment) -> IndexSegment {
        segment.without_vectors()
    }

    fn search(
        self: Arc<Self>,
        segments: Vec<SearchedSegment>,
        question: SearchQuery,
        limit: usize,
    ) -> BoxFuture<'static, Vec<PassageMatch>> {
        Box::pin(async move {
            let asked = question.vector();
            let by_words = blocking(move || {
                let worded = LexicalScores::of(&all(&segments), &question);
                (segments, worded)
            });
            let Ok((segments, worded)) = by_words.await else {
                return Vec::new();
            };
            let near = self.near_in_time(asked, &segments, &worded).await;
            worded.with(near.as_deref(), limit)
        })
    }

    fn server(self: Arc<Self>) -> Option<Arc<Self>> {
        Some(self)
    }
}

fn of_segments(keys: impl Iterator<Item = SegmentKey>) -> Filter {
    let segments: Vec<i64> = keys.map(SegmentKey::filtered).collect();
    Filter::must([Condition::matches(SEGMENT, segments)])
}

/// The pause that the server requests when a rate limit is reached.
pub(crate) fn requested_pause(error: &QdrantError) -> Option<Duration> {
    match error {
        QdrantError::ResourceExhaustedError {
            retry_after_seconds, ..
        } => Some(Duration::from_secs(*retry_after_seconds)),
        _ => None,
    }
}

/// The server's error message, without response headers.
pub fn describe(error: &QdrantError) -> String {
    match error {
        QdrantError::ResponseError { status } => format!("{}: {}", status.code(), status.message()),
        error => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[tokio::test]
    #[expect(clippy::disallowed_methods, reason = "the server ends with the test")]
    async fn no_search_reaches_the_server_during_a_requested_pause() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::new(Mutex::new(0));
        let counted = Arc::clone(&requests);
        let router = axum::Router::new().fallback(async move |_: bytes::Bytes| {
            *counted.lock() += 1;
            [
                ("content-type", "application/grpc"),
                ("grpc-status", "8"),
                ("retry-after", "3600"),
            ]
        });
        tokio::spawn(async move { axum::serve(listener, router).await });
        let index = QdrantIndex::new(QdrantSettings {
            url: url.parse().unwrap(),
            collection: "passages".to_owned(),
            api_key: None,
            timeout: REQUEST_TIMEOUT,
        })
        .unwrap();
        let worded = LexicalScores::of(&[], &SearchQuery::new("harbour", None));
        for _ in 0..2 {
            assert!(index.near_in_time(Some(vec![1.0]), &[], &worded).await.is_none());
        }
        assert_eq!(*requests.lock(), 1);
    }

    #[test]
    fn point_id_identifies_its_passage() {
        let id = BlobId::of(b"a segment");
        let key = SegmentKey::of(&id);
        for passage in [0, 1, 65_535] {
            assert_eq!(SegmentKey::read(key.passage(passage)), Some((key, passage)));
        }
        let Some(PointIdOptions::Uuid(text)) = key.passage(258).point_id_options else {
            panic!("an id is a UUID");
        };
        let digits = text.replace('-', "");
        assert_eq!(digits, format!("{}0102", id.as_str().get(..28).unwrap()));
        assert_ne!(SegmentKey::of(&BlobId::of(b"another")), key);
        assert_eq!(SegmentKey::read(7.into()), None);
    }
}
