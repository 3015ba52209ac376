//! Pages are part of the program: it is built anew when their folders get or lose a file.

fn main() {
    println!("cargo::rerun-if-changed=checkout");
    println!("cargo::rerun-if-changed=counter");
    println!("cargo::rerun-if-changed=desk");
    println!("cargo::rerun-if-changed=explorer");
    println!("cargo::rerun-if-changed=login");
}
