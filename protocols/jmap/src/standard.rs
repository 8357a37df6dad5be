//! The arguments and responses of `/get`, `/changes` and `/set` (RFC 8620 §5.1 to §5.3), without
//! `accountId`.

use crate::id::ID_MAX_BYTES;
use crate::limits::{GET_OBJECTS_MAX, PROPERTIES_MAX, SET_OBJECTS_MAX};
use crate::{Budget, CreatedIds, Error, Fields, Id, Object, object};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

fn distinct(mut names: Vec<String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    names.retain(|name| seen.insert(name.clone()));
    names
}

/// Reads a list of property names, without repetitions.
pub(crate) fn property_names(arguments: &mut Fields, name: &str) -> Result<Option<Vec<String>>, Error> {
    let names = arguments.take(name)?.map(distinct);
    if names.as_ref().is_some_and(|names| names.len() > PROPERTIES_MAX) {
        return Err(Error::argument(name, format!("at most {PROPERTIES_MAX} are allowed")));
    }
    Ok(names)
}

/// The arguments of `/get`.
#[derive(Debug)]
pub struct Get {
    /// The distinct IDs, with creation IDs resolved; `None` for all objects.
    pub ids: Option<Vec<String>>,
    /// The distinct properties; `None` for the default ones.
    pub properties: Option<Vec<String>>,
}

impl Get {
    /// Reads `ids` and `properties`.
    ///
    /// # Errors
    /// `invalidArguments`, or `requestTooLarge` beyond `maxObjectsInGet`.
    pub fn parse(arguments: &mut Fields, created: &CreatedIds) -> Result<Get, Error> {
        let ids: Option<Vec<String>> = arguments.take("ids")?;
        Get::check_count(ids.as_ref().map_or(0, Vec::len))?;
        let resolve =
            |ids: Vec<String>| distinct(ids.iter().map(|id| created.resolve(id).to_owned()).collect());
        Ok(Get { ids: ids.map(resolve), properties: property_names(arguments, "properties")? })
    }

    /// Checks a number of objects against `maxObjectsInGet`.
    ///
    /// # Errors
    /// `requestTooLarge`.
    pub fn check_count(count: usize) -> Result<(), Error> {
        if count > GET_OBJECTS_MAX {
            return Err(Error::too_large(format!("a call returns at most {GET_OBJECTS_MAX} objects")));
        }
        Ok(())
    }

    /// Builds the response.
    pub fn response(state: &str, list: Vec<Value>, not_found: Vec<String>) -> Object {
        let mut response = object(json!({"state": state, "notFound": not_found}));
        response.insert("list".to_owned(), list.into());
        response
    }

    /// Answers the call from all objects of a type.
    ///
    /// Unknown properties are left out, although RFC 8620 §5.1 makes them an error. Clients ask for the
    /// extensions of other servers, and the response shows that they are absent.
    ///
    /// # Errors
    /// `requestTooLarge`.
    pub fn among(self, all: Vec<Object>, state: &str, budget: &Budget) -> Result<Object, Error> {
        let id = |one: &Object| one.get("id").and_then(Value::as_str).unwrap_or_default().to_owned();
        let ids = self.ids.unwrap_or_else(|| all.iter().map(id).collect());
        let mut all: BTreeMap<String, Object> = all.into_iter().map(|one| (id(&one), one)).collect();
        let mut list = Vec::new();
        let mut not_found = Vec::new();
        for id in ids {
            let Some(mut one) = all.remove(&id) else {
                not_found.push(id);
                continue;
            };
            one.retain(|name, _| {
                name == "id" || self.properties.as_ref().is_none_or(|all| all.contains(name))
            });
            list.push(budget.charge(one.into())?);
        }
        Ok(Get::response(state, list, not_found))
    }
}

/// The arguments of `/changes`.
#[derive(Debug)]
pub struct Changes {
    /// `sinceState`.
    pub since: String,
    /// The most IDs to return. They fit into one `/get`.
    pub max: usize,
}

impl Changes {
    /// Reads all arguments.
    ///
    /// # Errors
    /// `invalidArguments`.
    pub fn parse(mut arguments: Fields) -> Result<Changes, Error> {
        let max: Option<std::num::NonZeroUsize> = arguments.take("maxChanges")?;
        let since = arguments.require("sinceState")?;
        arguments.finish()?;
        Ok(Changes { since, max: max.map_or(GET_OBJECTS_MAX, |max| max.get().min(GET_OBJECTS_MAX)) })
    }

    /// Builds the response from the created, updated and destroyed objects.
    pub fn response(&self, state: &str, more: bool, of: Id, lists: [Vec<u64>; 3]) -> Object {
        let [created, updated, destroyed] = lists.map(|list| of.list(list));
        object(json!({
            "oldState": self.since, "newState": state, "hasMoreChanges": more,
            "created": created, "updated": updated, "destroyed": destroyed,
        }))
    }
}

/// The arguments of `/set`.
#[derive(Debug, Default)]
pub struct Set {
    /// The state that the type must be in.
    pub if_in_state: Option<String>,
    /// The new objects, by creation ID.
    pub create: BTreeMap<String, Object>,
    /// The patches, by ID or `#creationId`.
    pub update: BTreeMap<String, Object>,
    /// The distinct objects to destroy.
    pub destroy: Vec<String>,
}

impl Set {
    /// Reads `ifInState`, `create`, `update` and `destroy`.
    ///
    /// # Errors
    /// `invalidArguments`, or as [`Set::checked`].
    pub fn parse(arguments: &mut Fields) -> Result<Set, Error> {
        let set = Set {
            if_in_state: arguments.take("ifInState")?,
            create: arguments.or_default("create")?,
            update: arguments.or_default("update")?,
            destroy: distinct(arguments.or_default("destroy")?),
        };
        set.checked()
    }

    /// Checks the number of objects, and the lengths of their IDs.
    ///
    /// # Errors
    /// `requestTooLarge` beyond `maxObjectsInSet`; `invalidArguments`.
    pub fn checked(self) -> Result<Set, Error> {
        if self.create.len() + self.update.len() + self.destroy.len() > SET_OBJECTS_MAX {
            return Err(Error::too_large(format!("a call changes at most {SET_OBJECTS_MAX} objects")));
        }
        if self.create.keys().chain(self.update.keys()).chain(&self.destroy).any(|id| id.len() > ID_MAX_BYTES)
        {
            return Err(Error::new(
                "invalidArguments",
                format!("an ID has at most {ID_MAX_BYTES} characters"),
            ));
        }
        Ok(self)
    }

    /// Checks `ifInState`.
    ///
    /// # Errors
    /// `stateMismatch`.
    pub fn require_state(&self, state: &str) -> Result<(), Error> {
        let is_other = self.if_in_state.as_ref().is_some_and(|wanted| wanted != state);
        if is_other { Err(Error::state_mismatch()) } else { Ok(()) }
    }
}

/// Collects the outcomes of a `/set`.
///
/// Each method records an error of its object, and returns an error that [ends the
/// call](Error::ends_call).
#[derive(Debug, Default)]
pub struct SetResponse {
    created: Object,
    updated: Object,
    destroyed: Vec<Value>,
    not_created: Object,
    not_updated: Object,
    not_destroyed: Object,
}

fn refuse(errors: &mut Object, key: &str, error: Error) -> Result<(), Error> {
    if error.ends_call() {
        return Err(error);
    }
    errors.insert(key.to_owned(), error.into_object().into());
    Ok(())
}

#[allow(clippy::missing_errors_doc, reason = "the type documents the errors of all methods")]
impl SetResponse {
    /// Records a creation with the properties that the server has set, and registers its `id`.
    pub fn create(
        &mut self,
        key: &str,
        outcome: Result<Object, Error>,
        ids: &mut CreatedIds,
    ) -> Result<(), Error> {
        let new = match outcome {
            Ok(new) => new,
            Err(error) => return refuse(&mut self.not_created, key, error),
        };
        ids.insert(key, new.get("id").and_then(Value::as_str).unwrap_or_default());
        self.created.insert(key.to_owned(), new.into());
        Ok(())
    }

    /// Records an update with the properties that changed although the patch did not ask for it.
    pub fn update(&mut self, id: &str, outcome: Result<Object, Error>) -> Result<(), Error> {
        match outcome {
            Ok(others) => drop(self.updated.insert(id.to_owned(), or_null(others))),
            Err(error) => refuse(&mut self.not_updated, id, error)?,
        }
        Ok(())
    }

    /// Records a destruction.
    pub fn destroy(&mut self, id: &str, outcome: Result<(), Error>) -> Result<(), Error> {
        match outcome {
            Ok(()) => self.destroyed.push(id.into()),
            Err(error) => refuse(&mut self.not_destroyed, id, error)?,
        }
        Ok(())
    }

    /// Builds the response. Empty members are `null` and not left out, which some clients need.
    pub fn finish(self, old_state: &str, new_state: &str) -> Object {
        let destroyed = if self.destroyed.is_empty() { Value::Null } else { self.destroyed.into() };
        object(json!({
            "oldState": old_state, "newState": new_state,
            "created": or_null(self.created), "updated": or_null(self.updated), "destroyed": destroyed,
            "notCreated": or_null(self.not_created), "notUpdated": or_null(self.not_updated),
            "notDestroyed": or_null(self.not_destroyed),
        }))
    }
}

fn or_null(map: Object) -> Value {
    if map.is_empty() { Value::Null } else { map.into() }
}
