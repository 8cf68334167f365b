//! The observation of a source, before it is redacted, shortened and described in words. Pure.

use std::fmt;

use bytes::Bytes;
use troupe_multimodal::vision::VisionError;
use troupe_protocol::screen::ScreenRect;

/// What a source has seen.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Observation {
    /// The address of the page, if it is one.
    pub url: Option<String>,
    /// The title of the page or window.
    pub title: String,
    /// The elements, in reading order.
    pub parts: Vec<ObservedPart>,
    /// How much of it can be seen at once, in CSS pixels: width and height.
    pub viewport: Option<(i32, i32)>,
    /// The recognised text of the picture.
    pub ocr: Option<String>,
    /// Why text recognition failed, if it was tried.
    pub unread: Option<Box<RecognitionError>>,
    /// The picture, if one was wanted.
    pub picture: Option<Picture>,
}

/// Why the text of a picture was not recognised.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecognitionError {
    /// The error of the Glazyr runtime, if one was asked first.
    pub runtime: Option<String>,
    /// The error of the node's own models.
    pub models: VisionError,
}

impl fmt::Display for RecognitionError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let models = &self.models;
        match &self.runtime {
            Some(runtime) => write!(
                formatter,
                "{runtime}. The node's own models failed too ({models})"
            ),
            None => write!(formatter, "{models}"),
        }
    }
}

/// Something that a source has seen.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ObservedPart {
    /// What it is, as ARIA calls it.
    pub role: String,
    /// What it says or is called.
    pub name: String,
    pub value: Option<String>,
    pub rect: Option<ScreenRect>,
}

/// A picture of a screen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Picture {
    pub bytes: Bytes,
    /// `image/jpeg` or `image/png`.
    pub media_type: &'static str,
}

impl Picture {
    /// The picture in these bytes, if they begin as one of a kind that is taken.
    pub fn of(bytes: Bytes) -> Option<Self> {
        let media_type = match bytes.get(..4)? {
            [0xff, 0xd8, 0xff, _] => "image/jpeg",
            [0x89, b'P', b'N', b'G'] => "image/png",
            _ => return None,
        };
        Some(Self { bytes, media_type })
    }
}

/// Which parts of the context are wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct WantedParts {
    /// The elements with their text.
    pub tree: bool,
    pub frame: bool,
    /// What is written in the picture.
    pub ocr: bool,
}

impl WantedParts {
    /// What a question in words needs.
    pub const WORDS: Self = Self {
        tree: true,
        frame: false,
        ocr: false,
    };

    /// As steps of a turn name it.
    pub fn names(self) -> Vec<String> {
        [
            (self.tree, "tree"),
            (self.tree, "text"),
            (self.frame, "frame"),
            (self.ocr, "ocr"),
        ]
        .into_iter()
        .filter(|(is_wanted, _)| *is_wanted)
        .map(|(_, name)| name.to_owned())
        .collect()
    }

    /// What is behind these names.
    pub fn named(names: &[String]) -> Self {
        let has = |name: &str| names.iter().any(|known| known == name);
        Self {
            tree: has("tree") || has("text"),
            frame: has("frame"),
            ocr: has("ocr"),
        }
    }
}
