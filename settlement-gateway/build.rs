//! Build script. The web pages are embedded in the binary, so it is rebuilt when a file is added to
//! or removed from their directories.

fn main() {
    println!("cargo::rerun-if-changed=checkout");
    println!("cargo::rerun-if-changed=counter");
    println!("cargo::rerun-if-changed=desk");
    println!("cargo::rerun-if-changed=explorer");
    println!("cargo::rerun-if-changed=login");
}
