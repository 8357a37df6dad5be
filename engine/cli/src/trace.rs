//! `estafette trace`: shows how messages were filtered and delivered.

use crate::client::with_query;
use crate::filter::{print_advice, print_stage};
use crate::output::{print_json, timestamp};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;

const NONE: &str =
    "no trace matches; traces expire after filter.trace_retention, and submitted mail has none (see the log)";

#[derive(Args, Debug)]
pub struct TraceArguments {
    /// A queue ID (the X-Queue-ID header), a Message-ID, an address, a client's IP address, or part of
    /// a subject
    message: String,
    /// The maximum number of messages, newest first
    #[arg(long, default_value_t = 10)]
    limit: usize,
    /// Also show the verdict without this stage; can be repeated
    #[arg(long, value_name = "STAGE")]
    without: Vec<String>,
}

impl TraceArguments {
    pub(super) async fn run(self, context: &Context) -> Result<(), CliError> {
        let traces = self.search(context).await?;
        if context.output.is_json() {
            return print_json(&traces);
        }
        if traces.items.is_empty() {
            return context.output.line(NONE);
        }
        traces.items.iter().try_for_each(|trace| print(context, trace, &self.without.join(", ")))
    }

    /// Follows the cursor until the limit is reached or all traces were scanned.
    async fn search(&self, context: &Context) -> Result<wire::Page<wire::Trace>, CliError> {
        let mut client = context.client().await?;
        let mut query = wire::TraceQuery {
            search: self.message.clone(),
            without: self.without.join(","),
            ..Default::default()
        };
        let mut items = Vec::new();
        loop {
            query.limit = Some(self.limit.saturating_sub(items.len()));
            let page: wire::TracePage = client.get(&with_query("/traces", &query)?).await?;
            items.extend(page.items);
            query.from = page.next;
            if query.from.is_none() || items.len() >= self.limit {
                return Ok(wire::Page { items, more: query.from.is_some() });
            }
        }
    }
}

fn print(context: &Context, trace: &wire::Trace, without: &str) -> Result<(), CliError> {
    let output = context.output;
    let reasons: Vec<_> = trace.recipients.iter().map(|one| one.verdict.reason.as_str()).collect();
    let print_result = |result: &wire::StageResult| {
        let score = if let wire::Effect::Score(score) = result.effect { score } else { 0.0 };
        print_stage(context, &result.stage, score, &result.description, &reasons)
    };
    let wire::Trace { id, sender, subject, client, node, .. } = trace;
    output.line(&format!("{id}  {}  from <{sender}>  {subject:?}", timestamp(trace.time_ms)))?;
    output.line(&format!("  received from {client} by node {node}"))?;
    for wire::TraceRecipient { address, recipient_result, verdict, disposition } in &trace.recipients {
        output.line(&format!("  <{address}>: {disposition}, because {}", verdict.reason))?;
        recipient_result.iter().try_for_each(print_result)?;
    }
    for wire::WhatIf { address, verdict } in trace.what_if.iter().flatten() {
        let class = verdict.class.as_str();
        output.line(&format!("  <{address}>: {class} without {without}, because {}", verdict.reason))?;
    }
    trace.results.iter().try_for_each(print_result)?;
    let mut printed = Vec::new();
    for advice in trace.recipients.iter().filter_map(|one| one.verdict.advice.as_ref()) {
        if !printed.contains(&advice) {
            print_advice(context, Some(advice))?;
            printed.push(advice);
        }
    }
    Ok(())
}
