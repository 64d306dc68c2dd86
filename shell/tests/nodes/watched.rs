//! A node whose standard output the test reads.

use crate::support::{kill_command, quorate, run};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};

/// A node that runs until it is dropped.
pub struct WatchedNode {
    pub child: Child,
    pub out: BufReader<ChildStdout>,
    /// The lines that have been read so far.
    pub said: Vec<String>,
}

impl WatchedNode {
    pub fn start(directory: &Path, join: Option<&str>) -> WatchedNode {
        let join: Vec<&str> = join.into_iter().flat_map(|token| ["--join", token]).collect();
        WatchedNode::with(directory, &join)
    }

    pub fn with(directory: &Path, options: &[&str]) -> WatchedNode {
        WatchedNode::telling(Stdio::null(), directory, options)
    }

    /// Starts a node whose log goes to `messages`.
    pub fn telling(messages: Stdio, directory: &Path, options: &[&str]) -> WatchedNode {
        WatchedNode::spawn(quorate().stderr(messages), directory, options)
    }

    /// Starts a node with the environment or the wrapper of `program`. It listens on loopback, unless `options` name addresses.
    pub fn spawn(program: &mut Command, directory: &Path, options: &[&str]) -> WatchedNode {
        program.arg("start").arg(directory).args(options);
        for flag in ["--sql-addr", "--node-addr"].into_iter().filter(|flag| !options.contains(flag)) {
            program.args([flag, "127.0.0.1:0"]);
        }
        let mut child = program.stdout(Stdio::piped()).spawn().unwrap();
        let out = BufReader::new(child.stdout.take().unwrap());
        WatchedNode { child, out, said: Vec::new() }
    }

    /// Reads up to the first line that contains `text`.
    pub fn until(&mut self, text: &str) -> String {
        loop {
            let mut line = String::new();
            assert_ne!(self.out.read_line(&mut line).unwrap(), 0, "ended after {:?}", self.said);
            self.said.push(line.clone());
            if line.contains(text) {
                return line;
            }
        }
    }

    /// `HOST:PORT` for clients, and for nodes.
    pub fn addresses(&mut self) -> (String, String) {
        let sql = self.until("  SQL ").split(['@', '/']).nth(3).unwrap().to_owned();
        (sql, self.until("  nodes ").split_whitespace().nth(1).unwrap().to_owned())
    }

    pub fn token(&mut self) -> String {
        self.until("--join").trim().rsplit(' ').next().unwrap().to_owned()
    }

    pub fn terminate(mut self) -> i32 {
        let pid = self.child.id().to_string();
        assert!(kill_command().args(["-TERM", &pid]).status().unwrap().success());
        self.child.wait().unwrap().code().unwrap_or(-1)
    }
}

impl Drop for WatchedNode {
    fn drop(&mut self) {
        // `kill` fails if the process has already ended, which is fine.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Starts a cluster on directories below `root`.
pub fn cluster(root: &Path, size: usize) -> (Vec<PathBuf>, Vec<WatchedNode>) {
    let directories: Vec<PathBuf> = (1..=size).map(|node| root.join(format!("n{node}"))).collect();
    let first = directories[0].to_str().unwrap();
    let mut nodes: Vec<WatchedNode> = Vec::new();
    for directory in &directories {
        let token = (!nodes.is_empty()).then(|| run(["cluster", "token", "create", first]).out);
        nodes.push(WatchedNode::start(directory, token.as_deref().map(str::trim)));
        nodes.last_mut().unwrap().until("  data ");
    }
    (directories, nodes)
}
