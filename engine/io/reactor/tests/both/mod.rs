//! A macro that runs tests on both I/O drivers. `Io` and `IoPreference` must be in scope.

/// Runs each test on both drivers. io_uring is skipped where it is unavailable, unless
/// `ESTAFETTE_TEST_IO` requires it.
macro_rules! on_both {
    ($($test:ident),* $(,)?) => {
        mod uring {
            $(
                #[tokio::test]
                async fn $test() {
                    match IoPreference::Only(Io::Uring).choose(1) {
                        Ok(choice) => super::$test(choice.io).await,
                        Err(error) if std::env::var("ESTAFETTE_TEST_IO").is_ok_and(|io| io == "uring") => {
                            panic!("{error}")
                        }
                        Err(error) => eprintln!("skipped: {error}"),
                    }
                }
            )*
            use super::{Io, IoPreference};
        }
        mod epoll {
            $(
                #[tokio::test]
                async fn $test() {
                    super::$test(super::Io::Epoll).await;
                }
            )*
        }
    };
}
