//! The owners of tasks, and the servers' requests for input. Pure, except for the lock.
//!
//! A server sees all clients of Troupe as one client, so Troupe hides the tasks of other clients. For tasks that are not in the
//! table, the node asks other nodes ([`elsewhere`](super::elsewhere)).

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;
use troupe_connections::upstream::ServerQuestion;
use troupe_protocol::mcp::Profile;
use troupe_protocol::server::ServerName;

use crate::suspended::OpenQuestions;

/// Maximum number of tasks in the table; the oldest are removed.
const TASKS_MAX: usize = 10_000;

type TaskKey = (ServerName, Box<str>);

/// A task and its owner.
#[derive(Debug, Clone)]
pub(in crate::gateway) struct Task {
    pub owner: Arc<str>,
    /// The client's capabilities when it created the task: a legacy server knows the task on the connection with these.
    pub profile: Profile,
    /// The tool whose call created the task, if known.
    pub tool: Option<Arc<str>>,
    pub input_requests: Arc<PendingInputRequests>,
}

/// The tasks that this node knows.
#[derive(Default)]
pub(crate) struct TaskTable(Mutex<Tasks>);

#[derive(Default)]
struct Tasks {
    by_key: HashMap<TaskKey, Task>,
    oldest_first: VecDeque<TaskKey>,
}

/// The task belongs to another caller, for whom it does not exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::gateway) struct NotYours;

impl TaskTable {
    /// Adds a new task.
    pub fn begun(&self, server: &ServerName, id: &str, owner: &str, profile: Profile, tool: Option<&str>) {
        let key = (server.clone(), Box::from(id));
        let task = Task {
            owner: owner.into(),
            profile,
            tool: tool.map(Arc::from),
            input_requests: Arc::default(),
        };
        let mut tasks = self.0.lock();
        if tasks.by_key.insert(key.clone(), task).is_none() {
            tasks.oldest_first.push_back(key);
        }
        while tasks.oldest_first.len() > TASKS_MAX {
            if let Some(oldest) = tasks.oldest_first.pop_front() {
                tasks.by_key.remove(&oldest);
            }
        }
    }

    /// The tasks of a caller, the newest first.
    pub fn of_owner(&self, owner: &str) -> Vec<(ServerName, Box<str>)> {
        let tasks = self.0.lock();
        let newest_first = tasks.oldest_first.iter().rev();
        let own = newest_first.filter(|key| tasks.by_key.get(*key).is_some_and(|task| *task.owner == *owner));
        own.cloned().collect()
    }

    /// A task of any owner.
    pub(in crate::gateway) fn get(&self, server: &ServerName, id: &str) -> Option<Task> {
        let key = (server.clone(), Box::from(id));
        self.0.lock().by_key.get(&key).cloned()
    }

    /// A task, if it is known here.
    ///
    /// # Errors
    /// [`NotYours`] if another caller created it.
    pub(in crate::gateway) fn find(
        &self,
        server: &ServerName,
        id: &str,
        owner: &str,
    ) -> Result<Option<Task>, NotYours> {
        match self.get(server, id) {
            Some(task) if *task.owner != *owner => Err(NotYours),
            task => Ok(task),
        }
    }
}

/// The unanswered requests for input that a legacy server has sent for a task.
#[derive(Debug, Default)]
pub(in crate::gateway) struct PendingInputRequests {
    pub open: Mutex<OpenQuestions>,
    pub asked: Notify,
    is_listening: AtomicBool,
}

impl PendingInputRequests {
    /// Whether the caller has to start receiving the server's requests; `false` if another one already does.
    pub fn begin_listening(&self) -> bool {
        !self.is_listening.swap(true, Ordering::AcqRel)
    }

    /// Stops receiving requests. Open ones are dropped, which answers them with an error.
    pub fn end_listening(&self) {
        let left = std::mem::take(&mut *self.open.lock());
        self.is_listening.store(false, Ordering::Release);
        drop(left);
    }

    pub fn ask(&self, question: ServerQuestion) {
        self.open.lock().add(question);
        self.asked.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use troupe_connections::upstream::testkit::question;
    use troupe_protocol::jsonrpc::edit;

    fn server(name: &str) -> ServerName {
        ServerName::new(name).unwrap()
    }

    #[test]
    fn only_the_owner_finds_a_task() {
        let table = TaskTable::default();
        table.begun(&server("a"), "t", "ann", Profile::NONE, None);
        assert!(table.find(&server("a"), "t", "ann").unwrap().is_some());
        assert_eq!(table.find(&server("a"), "t", "bob").unwrap_err(), NotYours);
        assert!(table.find(&server("b"), "t", "bob").unwrap().is_none());
        table.begun(&server("b"), "u", "ann", Profile::NONE, None);
        let own = [(server("b"), "u".into()), (server("a"), "t".into())];
        assert_eq!(table.of_owner("ann"), own);
        assert!(table.of_owner("bob").is_empty());
    }

    #[test]
    fn the_oldest_tasks_are_removed() {
        let table = TaskTable::default();
        for number in 0..=TASKS_MAX {
            table.begun(&server("a"), &number.to_string(), "ann", Profile::NONE, None);
        }
        assert!(table.find(&server("a"), "0", "ann").unwrap().is_none());
        assert!(table.find(&server("a"), "1", "ann").unwrap().is_some());
    }

    #[test]
    fn requests_for_input_are_answered_by_key_or_when_the_receiver_stops() {
        let input_requests = PendingInputRequests::default();
        assert!(input_requests.begin_listening() && !input_requests.begin_listening());
        let (form, form_answer) = question("elicitation/create");
        let (model, model_answer) = question("sampling/createMessage");
        input_requests.ask(form);
        input_requests.ask(model);
        let requests = edit::known(&input_requests.open.lock().to_requests())
            .unwrap()
            .to_owned();
        let keys: Vec<_> = edit::names(&requests).collect();
        assert_eq!(keys, ["elicitation/create", "sampling/createMessage"]);
        let responses = edit::known(r#"{"elicitation/create":{"action":"decline"}}"#).unwrap();
        input_requests.open.lock().answer(responses);
        assert!(form_answer.lock().is_some() && model_answer.lock().is_none());
        input_requests.end_listening();
        assert!(model_answer.lock().is_some() && input_requests.open.lock().is_empty());
        assert!(input_requests.begin_listening());
    }
}
