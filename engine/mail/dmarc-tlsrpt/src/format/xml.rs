//! The XML of DMARC aggregate reports (RFC 9990 §3.1, RFC 7489 Appendix C).
//!
//! The reader knows an element by its name and its parent's, and ignores namespaces, order and
//! unknown elements. It tolerates unescaped `<` and `&`, and elements that are not closed. It never
//! expands an entity that a document declares.

use super::{RECORDS_MAX, RESULTS_MAX, TEXT_MAX_CHARS, clean, ip, name};
use crate::Error;
use estafette_api_types::{DmarcAuthResult, DmarcPolicy, DmarcReason, DmarcRecord, Report};
use quick_xml::escape::{escape, unescape};
use quick_xml::events::Event;
use std::fmt::Display;

/// The deepest nesting of elements. A report needs 5 levels.
const DEPTH_MAX: usize = 32;

/// A report while it is read.
#[derive(Default)]
struct Reading {
    /// The names of the open elements.
    open: Vec<String>,
    /// The text since the last tag.
    text: String,
    report: Report,
    policy: DmarcPolicy,
    record: DmarcRecord,
    reason: DmarcReason,
    result: DmarcAuthResult,
    is_complete: bool,
}

pub(super) fn read(text: &str) -> Result<Report, Error> {
    let mut reader = quick_xml::Reader::from_str(text);
    let config = reader.config_mut();
    config.check_end_names = false;
    config.allow_unmatched_ends = true;
    config.allow_dangling_amp = true;
    let mut reading = Reading::default();
    while !reading.is_complete {
        match reader.read_event().map_err(Error::malformed)? {
            Event::Start(tag) => reading.start(tag.local_name().into_inner())?,
            Event::End(tag) => reading.end(tag.local_name().into_inner())?,
            Event::Text(text) => reading.push(&text),
            Event::CData(text) => reading.push(&text),
            Event::GeneralRef(entity) => {
                let reference = format!("&{};", &*entity);
                reading.push(&unescape(&reference).unwrap_or(reference.as_str().into()));
            }
            Event::Eof => return Err(Error::malformed("the end of the element 'feedback' is missing")),
            _ => {}
        }
    }
    if reading.report.domain.is_empty() {
        return Err(Error::malformed("it names no policy domain"));
    }
    Ok(Report { dmarc_policy: Some(reading.policy), ..reading.report })
}

impl Reading {
    fn push(&mut self, text: &str) {
        let text = if self.text.is_empty() { text.trim_start() } else { text };
        if self.text.len() < 4 * TEXT_MAX_CHARS {
            self.text.extend(text.chars().take(TEXT_MAX_CHARS));
        }
    }

    fn start(&mut self, element: &str) -> Result<(), Error> {
        // An unescaped `<postmaster@example.org>` is text.
        if element.contains(['@', '<', '/']) {
            self.push(element.split('<').next().unwrap_or_default());
            return Ok(());
        }
        if self.open.len() == DEPTH_MAX {
            return Err(Error::TooLarge("nesting depth"));
        }
        self.open.push(name(element));
        self.text.clear();
        Ok(())
    }

    /// Closes an element, and any that were left open inside it.
    fn end(&mut self, element: &str) -> Result<(), Error> {
        let Some(depth) = self.open.iter().rposition(|open| open.eq_ignore_ascii_case(element)) else {
            return Ok(());
        };
        while self.open.len() > depth {
            let element = self.open.pop().unwrap_or_default();
            let text = std::mem::take(&mut self.text);
            let parent = self.open.last().cloned().unwrap_or_default();
            self.set_metadata(&parent, &element, &text);
            self.set_record(&parent, &element, &text)?;
            self.is_complete |= element == "feedback";
        }
        Ok(())
    }

    fn set_metadata(&mut self, parent: &str, element: &str, text: &str) {
        let report = &mut self.report;
        let policy = &mut self.policy;
        match (parent, element) {
            ("report_metadata", "org_name") => report.organization = clean(text),
            ("report_metadata", "email") => report.contact = clean(text),
            ("report_metadata", "report_id") => report.report_id = clean(text),
            ("date_range", "begin") => report.begin_ms = number(text).saturating_mul(1000),
            ("date_range", "end") => report.end_ms = number(text).saturating_mul(1000),
            ("policy_published", "domain") => report.domain = name(text),
            ("policy_published", "p") => policy.p = name(text),
            ("policy_published", "sp") => policy.sp = name(text),
            ("policy_published", "np") => policy.np = name(text),
            ("policy_published", "adkim") => policy.adkim = name(text),
            ("policy_published", "aspf") => policy.aspf = name(text),
            ("policy_published", "testing") => policy.testing = name(text),
            ("policy_published", "pct") => policy.pct = name(text),
            _ => {}
        }
    }

    fn set_record(&mut self, parent: &str, element: &str, text: &str) -> Result<(), Error> {
        let record = &mut self.record;
        match (parent, element) {
            ("row", "source_ip") => record.source_ip = ip(text),
            ("row", "count") => record.count = number(text),
            ("policy_evaluated", "disposition") => record.disposition = name(text),
            ("policy_evaluated", "dkim") => record.dkim_aligned = name(text) == "pass",
            ("policy_evaluated", "spf") => record.spf_aligned = name(text) == "pass",
            ("policy_evaluated", "reason") => keep(&mut record.reasons, &mut self.reason),
            ("reason", "type") => self.reason.kind = name(text),
            ("reason", "comment") => self.reason.comment = clean(text),
            ("identifiers" | "identities", "header_from") => record.header_from = name(text),
            ("identifiers" | "identities", "envelope_from") => record.envelope_from = name(text),
            ("identifiers" | "identities", "envelope_to") => record.envelope_to = name(text),
            ("dkim" | "spf", "domain") => self.result.domain = name(text),
            ("dkim", "selector") => self.result.selector = clean(text),
            ("dkim" | "spf", "result") => self.result.result = name(text),
            ("auth_results", "dkim") => keep(&mut record.dkim, &mut self.result),
            ("auth_results", "spf") => keep(&mut record.spf, &mut self.result),
            ("feedback", "record") => {
                if self.report.dmarc_records.len() == RECORDS_MAX {
                    return Err(Error::TooLarge("number of records"));
                }
                // Some reporters write one empty record for a day without mail.
                self.report.dmarc_records.extend(Some(std::mem::take(record)).filter(|one| one.count > 0));
            }
            _ => {}
        }
        Ok(())
    }
}

/// Moves `item` to `list`, unless it is empty or the list is full.
fn keep<T: Default + PartialEq>(list: &mut Vec<T>, item: &mut T) {
    let item = std::mem::take(item);
    if item != T::default() && list.len() < RESULTS_MAX {
        list.push(item);
    }
}

/// Reads a count or a time, and ignores a fraction. Anything else counts as 0.
fn number(text: &str) -> u64 {
    text.trim().split('.').next().and_then(|whole| whole.parse().ok()).unwrap_or(0)
}

/// An indented document while it is written.
struct Writing {
    text: String,
    depth: usize,
}

impl Writing {
    fn line(&mut self, line: &str) {
        self.text.extend(std::iter::repeat_n("  ", self.depth).chain([line, "\n"]));
    }

    fn value(&mut self, element: &str, value: impl Display) {
        self.line(&format!("<{element}>{}</{element}>", escape(clean(&value.to_string()))));
    }

    fn optional(&mut self, element: &str, value: &str) {
        if !value.is_empty() {
            self.value(element, value);
        }
    }

    fn group(&mut self, element: &str, content: impl FnOnce(&mut Writing)) {
        self.line(&format!("<{element}>"));
        self.depth += 1;
        content(self);
        self.depth -= 1;
        self.line(&format!("</{element}>"));
    }
}

pub(super) fn write(report: &Report, policy: &DmarcPolicy) -> String {
    let head =
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<feedback xmlns=\"urn:ietf:params:xml:ns:dmarc-2.0\">\n";
    let mut xml = Writing { text: head.to_owned(), depth: 1 };
    xml.value("version", "1.0");
    xml.group("report_metadata", |xml| {
        xml.value("org_name", &report.organization);
        xml.value("email", &report.contact);
        xml.value("report_id", &report.report_id);
        xml.group("date_range", |xml| {
            xml.value("begin", report.begin_ms / 1000);
            xml.value("end", report.end_ms / 1000);
        });
        xml.value("generator", "Estafette");
    });
    xml.group("policy_published", |xml| {
        xml.value("domain", &report.domain);
        xml.value("p", &policy.p);
        xml.optional("sp", &policy.sp);
        xml.optional("np", &policy.np);
        xml.optional("adkim", &policy.adkim);
        xml.optional("aspf", &policy.aspf);
        xml.value("discovery_method", "treewalk");
        xml.optional("testing", &policy.testing);
    });
    for record in &report.dmarc_records {
        xml.group("record", |xml| write_record(xml, record));
    }
    xml.text + "</feedback>\n"
}

fn write_record(xml: &mut Writing, record: &DmarcRecord) {
    let keyword = |is_aligned| if is_aligned { "pass" } else { "fail" };
    xml.group("row", |xml| {
        xml.value("source_ip", &record.source_ip);
        xml.value("count", record.count);
        xml.group("policy_evaluated", |xml| {
            xml.value("disposition", &record.disposition);
            xml.value("dkim", keyword(record.dkim_aligned));
            xml.value("spf", keyword(record.spf_aligned));
            for reason in &record.reasons {
                xml.group("reason", |xml| {
                    xml.value("type", &reason.kind);
                    xml.optional("comment", &reason.comment);
                });
            }
        });
    });
    xml.group("identifiers", |xml| {
        xml.value("header_from", &record.header_from);
        xml.value("envelope_from", &record.envelope_from);
    });
    xml.group("auth_results", |xml| {
        for signature in &record.dkim {
            xml.group("dkim", |xml| {
                xml.value("domain", &signature.domain);
                xml.value("selector", &signature.selector);
                xml.value("result", &signature.result);
            });
        }
        for spf in &record.spf {
            xml.group("spf", |xml| {
                xml.value("domain", &spf.domain);
                xml.value("scope", "mfrom");
                xml.value("result", &spf.result);
            });
        }
    });
}
