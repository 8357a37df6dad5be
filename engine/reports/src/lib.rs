//! DMARC aggregate reports and TLS reports.
#![forbid(unsafe_code)]
