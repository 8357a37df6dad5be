//! Text recognition (OCR) in images, by running tesseract if it is installed.
//!
//! One image takes a large fraction of a CPU second. Concurrency is therefore limited, and further
//! images are skipped rather than queued.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use thiserror::Error;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;
use tokio::sync::Semaphore;

/// The most concurrent OCR processes.
const AT_ONCE: usize = 2;
/// The most output that is read.
const TEXT_MAX_BYTES: u64 = 64 * 1024;

/// The OCR program and its concurrency limit.
#[derive(Debug)]
pub struct Ocr {
    program: PathBuf,
    places: Semaphore,
}

/// The reason why OCR gave no text.
#[derive(Debug, Error)]
pub enum OcrError {
    /// The program could not be started, or I/O with it failed.
    #[error("cannot run the OCR program ({0})")]
    Io(#[from] std::io::Error),
    /// The program exited with an error, usually because of an unsupported image.
    #[error("the OCR program exited with an error")]
    Failed,
    /// The program timed out.
    #[error("the OCR program did not finish within {0:?}")]
    Timeout(Duration),
    /// The concurrency limit was reached.
    #[error("all OCR processes are busy")]
    Busy,
}

impl Ocr {
    /// Locates a program by its path, or by its name in `PATH`. Returns `None` if it does not
    /// exist.
    pub fn find(program: &str) -> Option<Ocr> {
        let folders = std::env::var_os("PATH").unwrap_or_default();
        let mut places = std::env::split_paths(&folders).map(|folder| folder.join(program));
        let program = match program {
            "" => None,
            path if path.contains('/') => Some(Path::new(path).to_owned()).filter(|path| path.is_file()),
            _ => places.find(|path| path.is_file()),
        };
        Some(Ocr { program: program?, places: Semaphore::new(AT_ONCE) })
    }

    /// Returns the text in an encoded image.
    ///
    /// # Errors
    /// An [`OcrError`] if the program is busy, fails, or takes longer than `within`.
    pub async fn read(&self, picture: &[u8], within: Duration) -> Result<String, OcrError> {
        let _place = self.places.try_acquire().map_err(|_| OcrError::Busy)?;
        tokio::time::timeout(within, self.ask(picture)).await.map_err(|_| OcrError::Timeout(within))?
    }

    async fn ask(&self, picture: &[u8]) -> Result<String, OcrError> {
        let mut command = Command::new(&self.program);
        // Limit it to one thread, so that it does not starve mail processing.
        command.args(["stdin", "stdout"]).env("OMP_THREAD_LIMIT", "1");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.kill_on_drop(true).spawn()?;
        let mut to = child.stdin.take();
        let from = child.stdout.take();
        let write = async {
            if let Some(mut to) = to.take() {
                // The program may close its input early.
                let _ = to.write_all(picture).await;
            }
        };
        let mut text = Vec::new();
        let read = async {
            match from {
                Some(from) => from.take(TEXT_MAX_BYTES).read_to_end(&mut text).await,
                None => Ok(0),
            }
        };
        let ((), read) = tokio::join!(write, read);
        read?;
        if !child.wait().await?.success() {
            return Err(OcrError::Failed);
        }
        Ok(String::from_utf8_lossy(&text).into_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn output_and_failures_are_reported() {
        assert!(Ocr::find("").is_none() && Ocr::find("/no/such/program").is_none());
        // `cat stdin stdout` fails, because no such files exist.
        let cat = Ocr::find("cat").unwrap();
        assert!(matches!(cat.read(b"x", Duration::from_secs(10)).await, Err(OcrError::Failed)));
        let echo = Ocr::find("echo").unwrap();
        assert_eq!(echo.read(b"x", Duration::from_secs(10)).await.unwrap(), "stdin stdout\n");
        let endless = Ocr::find("yes").unwrap();
        assert!(matches!(endless.read(b"x", Duration::from_secs(10)).await, Err(OcrError::Failed)));
    }

    #[tokio::test]
    async fn timeout_and_concurrency_limit_apply() {
        let folder = tempfile::tempdir().unwrap();
        let program = folder.path().join("hangs");
        let ended = folder.path().join("ended");
        std::fs::write(&program, format!("#!/bin/sh\nsleep 2\ntouch {}\n", ended.display())).unwrap();
        std::fs::set_permissions(&program, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
        let reader = Ocr::find(program.to_str().unwrap()).unwrap();
        let read = || reader.read(b"x", Duration::from_millis(300));
        let (one, two, three) = tokio::join!(read(), read(), read());
        assert!(matches!((one, two), (Err(OcrError::Timeout(_)), Err(OcrError::Timeout(_)))));
        assert!(matches!(three, Err(OcrError::Busy)));
        tokio::time::sleep(Duration::from_secs(2)).await;
        assert!(!ended.exists(), "it went on");
    }
}
