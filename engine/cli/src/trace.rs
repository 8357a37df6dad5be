//! `estafette trace`: shows how messages were filtered and delivered.

use crate::client::with_query;
use crate::filter::print_stage;
use crate::output::{print_json, timestamp};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;

const NONE: &str = "no message that the filter judged in the last weeks has this in its name, addresses or subject \
                    (mail that was sent with a login is not judged: the log tells of it)";

#[derive(Args, Debug)]
pub struct TraceArguments {
    /// A queue ID (the X-Trace header), a Message-ID, an address, a client's IP address, or part of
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
    let print_result = |result: &wire::StageResult| {
        let score = if let wire::Effect::Points(score) = result.effect { score } else { 0.0 };
        print_stage(context, &result.stage, score, &result.description)
    };
    let wire::Trace { id, sender, subject, client, node, .. } = trace;
    output.line(&format!("{id}  {}  from <{sender}>  {subject:?}", timestamp(trace.time_ms)))?;
    output.line(&format!("  came from {client}, to node {node}"))?;
    for wire::TraceRecipient { address, recipient_result, verdict, disposition } in &trace.recipients {
        output.line(&format!("  <{address}>: {disposition}, because {}", verdict.reason))?;
        recipient_result.iter().try_for_each(print_result)?;
    }
    for wire::WhatIf { address, verdict } in trace.what_if.iter().flatten() {
        let class = verdict.class.as_str();
        output.line(&format!("  <{address}>: {class} without {without}, because {}", verdict.reason))?;
    }
    trace.results.iter().try_for_each(print_result)
}
