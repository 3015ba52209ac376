//! Disk fault injection on a small ext4 loop device. The disk can be filled, or lose power: it
//! shuts down without flushing its log and is remounted. Drive caches are not modelled.
//!
//! Requires root, a loop device, `mkfs.ext4`, `mount`, and `python3` for one ioctl that safe Rust
//! cannot make.

use anyhow::{Context, Result, bail, ensure};
use hundi_transports::conformance::PATIENCE;
use rustix::fs::{FallocateFlags, fallocate, statvfs};
use rustix::io::Errno;
use std::fs::{self, File};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// Python script that waits for a line on stdin, then issues `EXT4_IOC_SHUTDOWN` with
/// `EXT4_GOING_FLAGS_NOLOGFLUSH`.
const POWER_CUT_SCRIPT: &str = "import fcntl, os, struct, sys
fd = os.open(sys.argv[1], os.O_RDONLY)
print('ready', flush=True)
sys.stdin.readline()
fcntl.ioctl(fd, 0x8004587D, struct.pack('I', 2))";
/// Name of the filler file that uses up the disk's free space.
const BALLAST: &str = "ballast";

/// A file system on a loop device, unmounted when it is dropped.
#[derive(Debug)]
pub struct Disk {
    image: PathBuf,
    root: PathBuf,
    mounted: bool,
}

impl Disk {
    /// Creates an ext4 image of `bytes` bytes in `dir`, and mounts it on a subdirectory.
    ///
    /// # Errors
    /// Fails without root, a loop device or `mkfs.ext4`.
    pub fn make(dir: &Path, bytes: u64) -> Result<Self> {
        let (image, root) = (dir.join("image"), dir.join("mounted"));
        let made = File::create(&image).and_then(|file| file.set_len(bytes));
        made.with_context(|| format!("cannot create {}", image.display()))?;
        // `-m0` reserves no blocks for root. The tests run as root, and must see a full disk too.
        run("mkfs.ext4", &["-q".as_ref(), "-F".as_ref(), "-m0".as_ref(), &image])?;
        fs::create_dir(&root).with_context(|| format!("cannot create {}", root.display()))?;
        let mut disk = Self { image, root, mounted: false };
        disk.mount()?;
        Ok(disk)
    }

    /// Returns the mount point.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Prepares a power cut. The helper process starts here, so that [`Cutter::cut`] is fast.
    ///
    /// # Errors
    /// Fails if `python3` is missing or cannot open the file system.
    pub fn cutter(&self) -> Result<Cutter> {
        let mut command = Command::new("python3");
        command
            .args(["-c", POWER_CUT_SCRIPT])
            .arg(&self.root)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut child = command.spawn().context("a power cut needs python3, to make an ioctl")?;
        let mut line = [0; 6];
        if let Some(output) = child.stdout.as_mut() {
            output.read_exact(&mut line).context("python3 cannot open the file system")?;
        }
        Ok(Cutter(child))
    }

    /// Remounts the disk as after a reboot, which replays the ext4 journal. All processes that use
    /// the disk must have exited.
    ///
    /// # Errors
    /// Fails if the disk stays busy or cannot be mounted.
    pub fn reboot(&mut self) -> Result<()> {
        // Retry the unmount: the kernel may close a process's files shortly after it has been
        // reaped.
        let deadline = Instant::now() + PATIENCE;
        while let Err(error) = run("umount", &[&self.root]) {
            if Instant::now() > deadline {
                return Err(error);
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        self.mounted = false;
        self.mount()
    }

    /// Fills the disk until about `left` bytes remain free.
    ///
    /// # Errors
    /// Fails if the filler file cannot be created or allocated.
    pub fn fill(&self, left: u64) -> Result<()> {
        let path = self.root.join(BALLAST);
        loop {
            let file =
                File::create(&path).with_context(|| format!("cannot create {}", path.display()))?;
            let room = statvfs(&self.root).context("the disk")?;
            let free = room.f_bavail * room.f_frsize;
            let taken = free.saturating_sub(left).max(1);
            match fallocate(&file, FallocateFlags::empty(), 0, taken) {
                // When filling the disk completely, the call fails because the file's extent tree
                // needs the last blocks. The blocks allocated so far stay allocated, so the disk is
                // full.
                Err(Errno::NOSPC) if left == 0 => return Ok(()),
                // Another process has written since the free space was measured: retry.
                Err(Errno::NOSPC) if free > left => {}
                taken => return taken.context("cannot fill the disk"),
            }
        }
    }

    /// Frees the space that [`Disk::fill`] allocated.
    ///
    /// # Errors
    /// Fails if the filler file cannot be removed.
    pub fn make_room(&self) -> Result<()> {
        fs::remove_file(self.root.join(BALLAST)).context("cannot make room on the disk")
    }

    fn mount(&mut self) -> Result<()> {
        run("mount", &["-o".as_ref(), "loop".as_ref(), &self.image, &self.root])?;
        self.mounted = true;
        Ok(())
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        if self.mounted {
            // Unmount lazily, so that a process that is still exiting does not leave the disk
            // mounted.
            drop(Command::new("umount").arg("-l").arg(&self.root).status());
        }
    }
}

/// A prepared power cut for one disk.
#[derive(Debug)]
pub struct Cutter(Child);

impl Cutter {
    /// Simulates the power cut: writes that were not yet durable are lost.
    ///
    /// # Errors
    /// Fails if the file system cannot be shut down.
    pub fn cut(mut self) -> Result<()> {
        if let Some(input) = self.0.stdin.as_mut() {
            input.write_all(b"\n").context("cannot tell python3 to cut the power")?;
        }
        let status = self.0.wait().context("cannot wait for python3")?;
        ensure!(status.success(), "EXT4_IOC_SHUTDOWN failed: a power cut needs root and ext4");
        Ok(())
    }
}

impl Drop for Cutter {
    fn drop(&mut self) {
        // Ignore errors: after a cut, the helper process has already exited.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

fn run(program: &str, arguments: &[&Path]) -> Result<()> {
    let output = Command::new(program).args(arguments).stdin(Stdio::null()).output();
    let output = output.with_context(|| format!("the test disk needs `{program}`"))?;
    if output.status.success() {
        return Ok(());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    bail!("the test disk needs root, a loop device and e2fsprogs: {program}: {}", stderr.trim())
}
