//! The program `estafette`: a node of the mail engine, and its command line.
#![forbid(unsafe_code)]

mod background;
mod bootstrap;
mod commands;
mod config;
mod descriptors;
mod listeners;
mod node;
mod ready;
mod services;
mod shared_state;
mod signals;

/// Gives memory back to the system when sessions, caches or the store have done with it; RocksDB allocates by it too.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    commands::main()
}
