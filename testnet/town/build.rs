//! Triggers a rebuild when files are added to or removed from the embedded web wallet assets.

fn main() {
    println!("cargo::rerun-if-changed=page");
    println!("cargo::rerun-if-changed=../../node/browser/page");
    println!("cargo::rerun-if-changed=../../node/groups/page");
}
