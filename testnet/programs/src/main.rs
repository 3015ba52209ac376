//! The `hundi-testnet` launcher: executes `hundi-town` for the commands that it implements, and
//! `hundi-judges` for everything else, including help. Under Cargo, `sim` runs an optimised
//! `hundi-sim`.

use hundi_programs::EXIT_LACKS;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    let message = match hundi_programs::judge_of(arguments.first().map_or("".as_ref(), |it| it)) {
        Ok(judge) => {
            let error = Command::new(&judge).args(arguments).exec();
            format!("cannot start {}: {error}", judge.display())
        }
        Err(error) => error.to_string(),
    };
    eprintln!("hundi-testnet: {message}");
    ExitCode::from(EXIT_LACKS)
}
