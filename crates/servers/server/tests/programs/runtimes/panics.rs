//! A server that answers each request in a new thread, and goes on if the thread panics.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::{env, fs, thread};

fn answer(request: &str) {
    if request == "store" {
        fs::write("log", request).expect("could not store");
    } else {
        panic!("no entry {}", std::process::id());
    }
}

fn main() {
    let port = env::args().nth(1).unwrap();
    let listener = TcpListener::bind(format!("127.0.0.1:{port}")).unwrap();

    for client in listener.incoming() {
        let client = client.unwrap();
        for request in BufReader::new(&client).lines().map_while(Result::ok) {
            let _ = thread::spawn(move || answer(&request)).join();
            let _ = (&client).write_all(b"ok\n");
        }
    }
}
