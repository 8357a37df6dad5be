//! Decides in which accounts a request runs, and joins their answers.
//!
//! Invariant: a request holds no worker while it waits for another account, whose job needs one too.

use crate::collection::OUTBOX;
use crate::context::not_found;
use crate::http::{Answer, Call};
use crate::proxy::{Access, Job, Task};
use crate::sharing::{self, Mount, Overlays};
use crate::target::{Home, Target};
use crate::{Dav, User};
use estafette_dav::multistatus::{Multistatus, status};
use estafette_dav::{Error, path};
use estafette_node::admission::Permit;
use estafette_types::Rights;
use futures_util::StreamExt;
use std::sync::Arc;

/// The most shared collections that one request describes at once.
const LISTINGS_MAX: usize = 4;

impl Dav {
    /// Answers a request on any node.
    pub(crate) async fn route(
        self: &Arc<Self>,
        user: User,
        call: Call,
        slot: &Permit,
    ) -> Result<Answer, Error> {
        let (_, target) = self.resolve(user.account, &call.path)?;
        let mut access = Access::from(user);
        match (&target, call.method.as_str()) {
            (Target::Collection(Home::Calendars, name), "POST") if name == OUTBOX => {
                return self.post(user, call).await;
            }
            (Target::Collection(Home::Calendars, name), "DELETE") if Mount::parse(name).is_none() => {
                Box::pin(self.delete_moved_meetings(user, name, &call, slot)).await?;
            }
            (Target::Home(home), "PROPFIND") if call.header("depth") != Some("0") => {
                return self.list_home(user, *home, call, slot).await;
            }
            (Target::Collection(home, name) | Target::Object(home, name, _), method) => {
                if let Some(mount) = Mount::parse(name) {
                    if mount.rights(&self.mail, *home, user.account) == Rights::NONE {
                        return Err(not_found());
                    }
                    let is_collection = matches!(target, Target::Collection(..));
                    if is_collection && method == "DELETE" {
                        return Box::pin(mount.decline(&self.mail, *home, user)).await;
                    }
                    if is_collection && method == "PROPFIND" {
                        access.overlay = self.overlays(user).await?.remove(&mount.overlay_key(*home));
                    }
                    if !(is_collection && method == "PROPPATCH") {
                        access.owner = mount.owner;
                    }
                }
            }
            _ => {}
        }
        if matches!(target, Target::Object(Home::Calendars, ..)) {
            access.elsewhere = Box::pin(self.look_elsewhere(&access, &call, slot)).await;
        }
        Ok(self.run(access, Job::Call(call), Some(slot.clone())).await)
    }

    async fn overlays(self: &Arc<Self>, user: User) -> Result<Overlays, Error> {
        Box::pin(self.run(user.into(), Job::Task(Task::Overlays), None)).await.into_record()
    }

    /// Lists the user's own collections, and then the shared ones. macOS shows only the first address book.
    async fn list_home(
        self: &Arc<Self>,
        user: User,
        home: Home,
        call: Call,
        slot: &Permit,
    ) -> Result<Answer, Error> {
        let mounts = sharing::mounts(&self.mail, user.account, home, Rights::READ);
        let own = Box::pin(self.run(user.into(), Job::Call(call.clone()), Some(slot.clone()))).await;
        if mounts.is_empty() || own.status != 207 {
            return Ok(own);
        }
        let mut overlays = self.overlays(user).await?;
        let mut listings = Vec::new();
        for mount in mounts {
            let access = Access {
                owner: mount.owner,
                overlay: overlays.remove(&mount.overlay_key(home)),
                ..user.into()
            };
            let href = format!("{}/{}/", call.path.trim_end_matches('/'), path::encode(&mount.segment()));
            let call = &call;
            listings.push(async move {
                let job = Job::Call(call.for_member(href.clone()));
                (href, Box::pin(self.run(access, job, Some(slot.clone()))).await)
            });
        }
        let mut out = Multistatus::default();
        let mut answers = futures_util::stream::iter(listings).buffered(LISTINGS_MAX);
        out.append(&String::from_utf8_lossy(&own.body))?;
        while let Some((href, answer)) = answers.next().await {
            match answer.status {
                207 => out.append(&String::from_utf8_lossy(&answer.body))?,
                // A client would forget a collection that is left out.
                500.. => out.add(&href, [status(503)])?,
                _ => {}
            }
        }
        Ok(Answer::xml(207, out.finish(None)))
    }
}
