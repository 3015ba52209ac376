//! Writes every fuzz target's seed inputs into the given corpus directory:
//! `cargo run -p hundi-fuzz --example seeds -- testnet/fuzz/corpus`. Inputs that a fuzzer found are
//! left in place.

use std::path::PathBuf;

fn main() -> std::io::Result<()> {
    let Some(corpus) = std::env::args_os().nth(1).map(PathBuf::from) else {
        eprintln!("usage: seeds DIRECTORY");
        std::process::exit(2);
    };
    for (target, seeds) in hundi_fuzz::seeds() {
        let directory = corpus.join(target);
        std::fs::create_dir_all(&directory)?;
        for (at, seed) in seeds.iter().enumerate() {
            std::fs::write(directory.join(format!("seed-{at:02}")), seed)?;
        }
        println!("{target}: {} seeds", seeds.len());
    }
    Ok(())
}
