//! The pages of phones are part of the program: it is built anew when their folders get or lose a file.

fn main() {
    println!("cargo::rerun-if-changed=../../node/browser/page");
    println!("cargo::rerun-if-changed=../../node/groups/page");
}
