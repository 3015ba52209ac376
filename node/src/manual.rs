//! Man page and shell completion generation from the clap definitions, for packaging.

use clap::CommandFactory;
use clap_complete::Shell;
use std::fs::create_dir_all;
use std::io;
use std::path::Path;

/// Writes man pages for the program and its subcommands, and Bash, Zsh and Fish completions, into
/// `dir`.
///
/// # Errors
/// Fails if the files cannot be written.
pub fn write<A: CommandFactory>(dir: &Path) -> io::Result<()> {
    create_dir_all(dir)?;
    let mut command = A::command();
    let name = command.get_name().to_owned();
    clap_mangen::generate_to(command.clone(), dir)?;
    for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
        clap_complete::generate_to(shell, &mut command, &name, dir)?;
    }
    Ok(())
}
