//! What is on a person's screen, as far as a question needs it: derived text by default, pictures by reference.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::time::Timestamp;

/// A capture of a screen.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ScreenContext {
    /// Source of the capture: `cdp`, `screen-share`, or the name of a registered server.
    pub source: String,
    /// Number of the capture. Later captures have higher numbers.
    pub seq: u64,
    /// Time of the capture.
    pub captured_at: Timestamp,
    /// Duration of the capture in milliseconds.
    pub latency_measured_ms: u64,
    /// URL of the page, for captures of web pages.
    pub url: Option<String>,
    /// Title of the page or window.
    pub title: String,
    /// Screenshot, if one was requested.
    pub frame: Option<ScreenFrame>,
    /// Elements of the screen in reading order.
    #[serde(default)]
    pub tree: Vec<ScreenElement>,
    /// Beginning of the text, at most 1,400 characters.
    #[serde(default)]
    pub text: String,
    /// Text in the screenshot, at most 8,000 characters.
    pub ocr: Option<String>,
    /// Reason why the text in the screenshot could not be read.
    pub unread: Option<String>,
    /// Summary: content, usable elements and their positions.
    pub summary_text: String,
    /// Whether parts were left out because the capture was too long.
    #[serde(default)]
    pub truncated: bool,
}

/// A screenshot. The image is stored as a blob.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ScreenFrame {
    /// ID of the blob.
    pub blob: String,
    /// `image/jpeg` or `image/png`.
    pub media_type: String,
    /// Size in bytes.
    pub bytes: u64,
}

/// An element on a screen.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ScreenElement {
    /// Number of the element in the capture.
    pub id: u32,
    /// ARIA role, such as `button`, `link`, `heading` or `textbox`.
    pub role: String,
    /// Text or name of the element.
    pub name: String,
    /// Value of an input field, unless the value is secret.
    pub value: Option<String>,
    /// Position of the element.
    pub rect: Option<ScreenRect>,
    /// Whether a user can click, follow or fill in the element.
    pub actionable: bool,
    /// Whether the element is visible without scrolling.
    pub visible: bool,
}

/// A rectangle on a screen, in CSS pixels from the upper left corner of the visible area.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ScreenRect {
    /// Distance from the left edge.
    pub x: i32,
    /// Distance from the upper edge; negative above the visible area.
    pub y: i32,
    /// Width.
    pub width: i32,
    /// Height.
    pub height: i32,
}

/// The result of an uploaded screenshot.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ScreenShared {
    /// Number of the capture.
    pub seq: u64,
    /// Time at which Troupe received the screenshot.
    pub captured_at: Timestamp,
    /// Summary of the content.
    pub summary_text: String,
}

/// Whether screen reading is on. When off, no node reads any screen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ScreenSwitch {
    /// Whether screen reading is on.
    pub on: bool,
}
