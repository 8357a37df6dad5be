//! The public web services: MTA-STS policies and client configuration.
#![forbid(unsafe_code)]
