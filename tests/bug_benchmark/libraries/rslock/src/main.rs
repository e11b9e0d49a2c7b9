// rslock on Tokio, behind the protocol of scenarios/drivers/README.md. Each call is a task, and a
// cancellation drops that task.
use std::cell::RefCell;
use std::collections::HashMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::mem::ManuallyDrop;
use std::os::fd::FromRawFd;
use std::rc::Rc;

use rslock::{LockError, LockManager};
use serde_json::{json, Value};
use tokio::sync::mpsc::{unbounded_channel, UnboundedReceiver};
use tokio::task::{spawn_local, JoinHandle, LocalSet};

#[cfg(any(library_version = "0.2.2", library_version = "0.3.0"))]
mod api {
    pub type Lock = rslock::Lock<'static>;
    pub const VERSION: &str = if cfg!(library_version = "0.2.2") { "0.2.2" } else { "0.3.0" };
    pub fn millis<T: TryFrom<u64>>(ms: u64) -> T {
        T::try_from(ms).ok().expect("the duration is too long for rslock")
    }
}

#[cfg(library_version = "0.10.0")]
mod api {
    pub type Lock = rslock::Lock;
    pub const VERSION: &str = "0.10.0";
    pub fn millis(ms: u64) -> std::time::Duration {
        std::time::Duration::from_millis(ms)
    }
}

fn channel() -> ManuallyDrop<File> {
    // SAFETY: Holdfast opens descriptor 3, and nothing closes it.
    ManuallyDrop::new(unsafe { File::from_raw_fd(3) })
}

fn send(message: Value) {
    channel().write_all(format!("{message}\n").as_bytes()).unwrap();
}

fn number(message: &Value, name: &str) -> u64 {
    message[name].as_f64().unwrap() as u64
}

struct Driver {
    manager: LockManager,
    retry_ms: u64,
    locks: RefCell<HashMap<u64, Rc<api::Lock>>>, // By the id of their acquire.
}

impl Driver {
    /// Executes one call and sends its reply.
    async fn call(&'static self, call: Value) {
        let ttl = || api::millis(number(&call, "ttl_ms"));
        let lock = || self.locks.borrow()[&number(&call, "lock")].clone();
        let mut reply = match call["type"].as_str().unwrap() {
            "acquire" => {
                // rslock counts attempts, and sleeps for a random time below the delay. An old
                // version's lock borrows its manager, which must therefore live on.
                let manager = Box::leak(Box::new(self.manager.clone()));
                let attempts = 1 + number(&call, "wait_ms").div_ceil(self.retry_ms);
                manager.set_retry(attempts as u32, api::millis(2 * self.retry_ms));
                let key = call["key"].as_str().unwrap().as_bytes();
                self.keep(number(&call, "id"), manager.lock(key, ttl()).await)
            }
            "extend" => self.keep(number(&call, "lock"), self.manager.extend(&lock(), ttl()).await),
            "release" => {
                self.manager.unlock(&lock()).await;
                json!({"ok": true})
            }
            _ => json!({}),
        };
        reply["type"] = "return".into();
        reply["id"] = call["id"].clone();
        send(reply);
    }

    /// Stores a new or extended lock, and returns the fields of the reply.
    fn keep(&self, id: u64, result: Result<api::Lock, LockError>) -> Value {
        match result {
            Ok(lock) => {
                let token: String = lock.val.iter().map(|byte| format!("{byte:02x}")).collect();
                let reply = json!({"ok": true, "token": token, "valid_ms": lock.validity_time});
                self.locks.borrow_mut().insert(id, Rc::new(lock));
                reply
            }
            Err(LockError::Unavailable) => json!({"ok": false}),
            Err(error) => json!({"ok": false, "error": format!("{error:?}")}),
        }
    }
}

async fn serve(mut messages: UnboundedReceiver<Value>) -> Option<()> {
    let hello = messages.recv().await?;
    send(json!({"type": "hello", "protocol": 1, "claim": "deadline", "wait": "limited",
                "key": "$key", "extend": true, "cancel": true, "callers": true,
                "multiple_nodes": true,
                "versions": {"rslock": api::VERSION}}));

    let start = messages.recv().await?;
    let url = |node: &Value| format!("redis://{}:{}", node["host"].as_str().unwrap(), node["port"]);
    let driver: &Driver = Box::leak(Box::new(Driver {
        manager: LockManager::new(start["nodes"].as_array()?.iter().map(url).collect()),
        retry_ms: number(&hello, "retry_ms").max(1),
        locks: RefCell::default(),
    }));
    send(json!({"type": "started"}));

    let mut tasks: HashMap<u64, JoinHandle<()>> = HashMap::new();
    loop {
        let message = messages.recv().await?;
        let id = number(&message, "id");
        if message["type"] != "cancel" {
            tasks.insert(id, spawn_local(driver.call(message)));
        } else if let Some(task) = tasks.remove(&id).filter(|task| !task.is_finished()) {
            task.abort();
            send(json!({"type": "return", "id": id, "ok": false}));
        }
    }
}

fn main() {
    let (sender, messages) = unbounded_channel();
    std::thread::spawn(move || {
        for line in BufReader::new(&*channel()).lines().map_while(Result::ok) {
            sender.send(serde_json::from_str(&line).unwrap()).unwrap();
        }
    });
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    LocalSet::new().block_on(&runtime, serve(messages));
}
