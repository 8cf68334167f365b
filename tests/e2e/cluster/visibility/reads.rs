//! A GET request, and what its answer must show.

use std::panic::Location;

use reqwest::Method;
use troupe_tests::{Answer, Api};

#[derive(Debug)]
pub struct Read {
    pub path: String,
    /// Names the case in the report: paths and texts contain IDs, which differ between rounds.
    pub location: &'static Location<'static>,
    status: u16,
    present: Vec<String>,
    absent: Vec<String>,
    credential: Credential,
}

#[derive(Debug)]
enum Credential {
    AdminKey,
    Key(String),
    Cookie(String),
}

/// A read by the administrator that must succeed.
#[track_caller]
pub fn get(path: &str) -> Read {
    Read {
        path: path.to_owned(),
        location: Location::caller(),
        status: 200,
        present: Vec::new(),
        absent: Vec::new(),
        credential: Credential::AdminKey,
    }
}

impl Read {
    pub fn has(mut self, text: &str) -> Self {
        self.present.push(text.to_owned());
        self
    }

    pub fn lacks(mut self, text: &str) -> Self {
        self.absent.push(text.to_owned());
        self
    }

    pub fn has_status(mut self, status: u16) -> Self {
        self.status = status;
        self
    }

    pub fn with_key(mut self, key: &str) -> Self {
        self.credential = Credential::Key(key.to_owned());
        self
    }

    pub fn with_cookie(mut self, cookie: &str) -> Self {
        self.credential = Credential::Cookie(cookie.to_owned());
        self
    }

    pub async fn send(&self, api: &Api) -> Answer {
        let request = match &self.credential {
            Credential::AdminKey => api.request(Method::GET, &self.path),
            Credential::Key(key) => api.with_key(Some(key)).request(Method::GET, &self.path),
            Credential::Cookie(cookie) => api
                .with_key(None)
                .request(Method::GET, &self.path)
                .header("cookie", cookie),
        };
        Answer::of(request).await
    }

    pub fn accepts(&self, answer: &Answer) -> bool {
        let is_shown = |text: &String| answer.text.contains(text.as_str());
        answer.status == self.status && self.present.iter().all(is_shown) && !self.absent.iter().any(is_shown)
    }
}
