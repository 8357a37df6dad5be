//! `estafette trace`: the way of a message, stage by stage.

use super::client::escape;
use super::filter::print_finding;
use super::output::{list_of, moment, text};
use super::{CliError, Context};
use clap::Args;
use serde_json::{Value, json};

const NONE: &str = "no message that the filter judged in the last weeks has this in its name, addresses or subject \
                    (mail that was sent with a login is not judged: the log tells of it)";

#[derive(Args, Debug)]
pub(super) struct TraceArguments {
    /// The name that the message has in the log or in its field X-Trace, its Message-ID, an address, a client's IP address, or a word of its subject
    message: String,
    /// At most so many messages, the newest first
    #[arg(long, default_value_t = 10)]
    limit: usize,
    /// Say what it would be without this stage; can be repeated
    #[arg(long, value_name = "STAGE")]
    without: Vec<String>,
}

impl TraceArguments {
    pub(super) async fn run(self, context: &Context) -> Result<(), CliError> {
        let all = self.search(context).await?;
        if context.output.is_json() {
            return context.output.done(&all, "");
        }
        let traces = list_of(&all, "items");
        if traces.is_empty() {
            return context.output.line(NONE);
        }
        traces.iter().try_for_each(|trace| print(context, trace, &self.without.join(", ")))
    }

    /// Asks until there are enough, or all traces were looked at: each answer is of older ones than the one before.
    async fn search(&self, context: &Context) -> Result<Value, CliError> {
        let mut client = context.client().await?;
        let (search, without) = (escape(&self.message), escape(&self.without.join(",")));
        let (mut items, mut from) = (Vec::new(), String::new());
        loop {
            let left = self.limit.saturating_sub(items.len());
            let page =
                client.get(&format!("/traces?search={search}&limit={left}&without={without}{from}")).await?;
            items.extend(list_of(&page, "items"));
            match page.get("next").and_then(Value::as_str) {
                Some(next) if items.len() < self.limit => from = format!("&from={}", escape(next)),
                next => return Ok(json!({ "items": items, "more": next.is_some() })),
            }
        }
    }
}

fn print(context: &Context, trace: &Value, without: &str) -> Result<(), CliError> {
    let output = context.output;
    let (came, subject) = (moment(trace, "time_ms"), text(trace, "subject"));
    output.line(&format!("{}  {came}  from <{}>  {subject:?}", text(trace, "id"), text(trace, "sender")))?;
    output.line(&format!("  came from {}, to node {}", text(trace, "client"), text(trace, "node")))?;
    for recipient in list_of(trace, "recipients") {
        let verdict = recipient.get("verdict").cloned().unwrap_or_default();
        output.line(&format!(
            "  <{}>: {}, because {}",
            text(&recipient, "address"),
            text(&recipient, "done"),
            text(&verdict, "because")
        ))?;
        if let Some(own) = recipient.get("own") {
            print_finding(context, &text(own, "stage"), own)?;
        }
    }
    for recipient in list_of(trace, "otherwise") {
        let verdict = recipient.get("verdict").cloned().unwrap_or_default();
        let (address, class) = (text(&recipient, "address"), text(&verdict, "class"));
        output.line(&format!(
            "  <{address}>: {class} without {without}, because {}",
            text(&verdict, "because")
        ))?;
    }
    for finding in list_of(trace, "findings") {
        print_finding(context, &text(&finding, "stage"), &finding)?;
    }
    Ok(())
}
