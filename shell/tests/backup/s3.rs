//! Backups in a mock of S3 on loopback. `tests/backup-s3.sh` has a real service.

use super::sql;
use crate::support::{Ran, quorate};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

/// The first line and the headers of a request, in lower case.
type Head = str;
/// The status with which the service turns a request down, if it does.
type Refusal = dyn Fn(&Head) -> Option<u16> + Send + Sync;

/// A service with the bucket `bucket`, which runs as long as the process.
pub struct Service {
    port: u16,
}

impl Service {
    #[expect(clippy::disallowed_methods, reason = "it serves real processes")]
    pub fn start(refusal: impl Fn(&Head) -> Option<u16> + Send + Sync + 'static) -> Service {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (port, shared) = (listener.local_addr().unwrap().port(), Arc::new((Mutex::default(), refusal)));
        std::thread::spawn(move || {
            for socket in listener.incoming().flatten() {
                let shared = shared.clone();
                std::thread::spawn(move || while serve(&socket, &shared.0, &shared.1).is_ok() {});
            }
        });
        Service { port }
    }

    pub fn variables(&self) -> [(&'static str, String); 3] {
        let endpoint = format!("http://127.0.0.1:{}", self.port);
        [("AWS_ENDPOINT_URL_S3", endpoint), ("AWS_ACCESS_KEY_ID", "id".into()), ("AWS_SECRET_ACCESS_KEY", "key".into())]
    }
}

/// Answers one request.
fn serve(mut socket: &TcpStream, objects: &Mutex<BTreeMap<String, Vec<u8>>>, refusal: &Refusal) -> io::Result<()> {
    let (mut input, mut head) = (BufReader::new(socket), String::new());
    while !head.ends_with("\r\n\r\n") {
        if input.read_line(&mut head)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    let [method, target] = [0, 1].map(|at| head.split(' ').nth(at).unwrap());
    let lower = head.to_lowercase();
    let length =
        lower.lines().find_map(|line| line.strip_prefix("content-length: ")).map_or(0, |it| it.parse().unwrap());
    let mut body = vec![0; length];
    input.read_exact(&mut body)?;
    let (mut objects, name) = (objects.lock().unwrap(), target.strip_prefix("/bucket/").unwrap_or_default());
    let (status, answer) =
        match (refusal(&lower), method, target.split(['?', '&']).find_map(|it| it.strip_prefix("prefix="))) {
            (Some(status), ..) => (status, Vec::new()),
            (_, _, Some(prefix)) => (200, listing(&objects, &prefix.replace("%2F", "/")).into_bytes()),
            (_, "PUT", _) => {
                objects.insert(name.to_owned(), body);
                (200, Vec::new())
            }
            (_, "DELETE", _) => (objects.remove(name).map_or(404, |_| 200), Vec::new()),
            _ => objects.get(name).map_or((404, Vec::new()), |object| (200, object.clone())),
        };
    let head = format!("HTTP/1.1 {status} -\r\nETag: \"e\"\r\nContent-Length: {}\r\n\r\n", answer.len());
    socket.write_all(&[head.as_bytes(), &answer].concat())
}

fn listing(objects: &BTreeMap<String, Vec<u8>>, prefix: &str) -> String {
    let entry = |rest: &str| match rest.split_once('/') {
        Some((folder, _)) => format!("<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>"),
        None => format!(
            "<Contents><Key>{prefix}{rest}</Key><Size>1</Size><LastModified>2030-01-01T00:00:00Z</LastModified></Contents>"
        ),
    };
    let entries: BTreeSet<String> = objects.keys().filter_map(|name| name.strip_prefix(prefix)).map(entry).collect();
    format!("<ListBucketResult>{}</ListBucketResult>", String::from_iter(entries))
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_backup_outlasts_a_busy_service_that_wants_checksums() {
    let attempts = AtomicU32::new(0);
    let service = Service::start(move |head| match head.starts_with("put ") {
        true if !head.contains("x-amz-checksum-") => Some(400),
        true if head.contains("/manifests/") && attempts.fetch_add(1, Ordering::Relaxed) < 6 => Some(503),
        _ => None,
    });
    assert_restored(&service);
}

#[test]
fn a_service_need_not_know_checksums_or_conditions() {
    assert_restored(&Service::start(|head| {
        (head.contains("x-amz-checksum-") || head.contains("if-none-match")).then_some(400)
    }));
}

fn assert_restored(service: &Service) {
    let root = tempfile::tempdir().unwrap();
    sql(&root.path().join("n1"), "CREATE TABLE t AS SELECT 1 AS a");
    for line in [["backup", "n1", "s3://bucket/bank"], ["restore", "s3://bucket/bank", "copy"]] {
        let mut command = quorate();
        // The variable for S3 comes before the general one, at whose port nothing listens.
        command
            .current_dir(root.path())
            .args(line)
            .envs(service.variables())
            .env("AWS_ENDPOINT_URL", "http://127.0.0.1:0");
        let ran: Ran = command.output().unwrap().into();
        assert_eq!(ran.code, 0, "{ran:?}");
    }
    assert_eq!(sql(&root.path().join("copy"), "TABLE t"), "1\n");
}
