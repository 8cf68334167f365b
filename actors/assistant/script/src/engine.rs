//! Runs one script with QuickJS. The engine has no modules, files or sockets; it can only send lines.

use std::rc::Rc;
use std::time::Duration;

use rquickjs::context::EvalOptions;
use rquickjs::{Context, Ctx, Function, Object, Runtime, Value};
use rustix::time::{ClockId, clock_gettime};

use crate::error::MEMORY_BYTES_MAX;
use crate::messages::StartMessage;

const PRELUDE: &str = include_str!("prelude.js");
/// Less than the stack of any thread.
const STACK_BYTES_MAX: usize = 1 << 20;
/// The global function of the prelude that keeps track of rejected promises.
const ON_REJECTION: &str = "__onRejection";

/// Sends a [`Message`](crate::messages::ScriptMessage) to the node.
pub type MessageSender = Rc<dyn Fn(&str)>;

/// Runs a script with the lines of the node. `work_max` limits the processor time of this thread.
pub fn serve(mut lines: impl Iterator<Item = String>, send: &MessageSender, work_max: Duration) {
    let Some(start) = lines
        .next()
        .and_then(|line| serde_json::from_str::<StartMessage>(&line).ok())
    else {
        return;
    };
    // The prelude reports all other failures. The engine fails when the prelude lacks the memory for that, or after an interrupt.
    let ran = context(Rc::clone(send), work_max)
        .and_then(|context| context.with(|ctx| run(&ctx, &start, lines, Rc::clone(send))));
    if ran.is_err() {
        send(r#""out_of_memory""#);
    }
}

fn context(send: MessageSender, work_max: Duration) -> rquickjs::Result<Context> {
    let runtime = Runtime::new()?;
    runtime.set_memory_limit(MEMORY_BYTES_MAX);
    runtime.set_max_stack_size(STACK_BYTES_MAX);
    let work_end = worked() + work_max;
    // The message ends the script at the node, whatever the script does with the interrupt.
    runtime.set_interrupt_handler(Some(Box::new(move || {
        let is_over = worked() > work_end;
        if is_over {
            send(r#""out_of_time""#);
        }
        is_over
    })));
    runtime.set_host_promise_rejection_tracker(Some(Box::new(track_rejection)));
    Context::full(&runtime)
}

fn track_rejection<'js>(ctx: Ctx<'js>, promise: Value<'js>, reason: Value<'js>, is_handled: bool) {
    let tracker = ctx.globals().get::<_, Function>(ON_REJECTION);
    let tracked = tracker.and_then(|tracker| tracker.call::<_, ()>((promise, reason, is_handled)));
    if tracked.is_err() {
        // At a limit. The exception must not stay pending.
        ctx.catch();
    }
}

fn run(
    ctx: &Ctx<'_>,
    StartMessage { code, start }: &StartMessage,
    mut lines: impl Iterator<Item = String>,
    send: MessageSender,
) -> rquickjs::Result<()> {
    let send = Function::new(ctx.clone(), move |line: String| send(&line))?;
    crate::locale::install(ctx)?;
    let prelude: Function = ctx.eval(PRELUDE)?;
    let driver: Object = prelude.call((send, f64::from(start.seed), start.unix_ms as f64))?;
    let step = |name: &str| driver.get::<_, Function>(name);
    let mut options = EvalOptions::default();
    options.strict = false;
    options.filename = Some("code".to_owned());
    // The code begins in the first line, so errors have its line numbers.
    match ctx.eval_with_options::<Value, _>(format!("(async function () {{{code}\n}})"), options) {
        Ok(script) => step("begin")?.call::<_, ()>((script,))?,
        Err(_) => {
            let error = ctx.catch();
            return step("fail")?.call((error,));
        }
    }
    loop {
        if let Err(failed) = ctx.drain_jobs() {
            return step("fail")?.call((failed.into_value(ctx)?,));
        }
        let is_waiting: bool = step("pause")?.call(())?;
        if !is_waiting {
            return Ok(());
        }
        let Some(answers) = lines.next() else {
            return Ok(());
        };
        step("resume")?.call::<_, ()>((answers,))?;
    }
}

/// The processor time of this thread.
fn worked() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}
