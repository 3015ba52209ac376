//! Writes the test vectors for QR codes and sockets to the given directory:
//! `cargo run -p hundi-transports --example code_vectors -- docs/vectors`.
//!
//! This crate's `code_vectors` test fails if the checked-in file differs from this output.
#![allow(clippy::unwrap_used, missing_docs)]

#[path = "../tests/it/code_vectors/build.rs"]
mod build;

fn main() {
    let Some(directory) = std::env::args_os().nth(1) else {
        eprintln!("usage: code_vectors DIRECTORY");
        std::process::exit(2);
    };
    let text = serde_json::to_string_pretty(&build::file()).unwrap() + "\n";
    std::fs::write(std::path::PathBuf::from(directory).join(build::NAME), text).unwrap();
    println!("{}", build::NAME);
}
