//! The flow of control: blocks, branches, included scripts (RFC 6609) and loops (RFC 5703 §3).

use super::{Problem, Run, STRING_STEPS, Scope, quoted};
use crate::script::{Include, Script, Step, Test};
use crate::{INCLUDE_DEPTH_MAX, NESTING_MAX};

/// The maximum depth of blocks across all included scripts, which bounds the stack.
const DEPTH_MAX: usize = 2 * NESTING_MAX;
/// The cost of finding and starting an included script, in steps.
const INCLUDE_STEPS: usize = 1000;

/// Where execution continues after a command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Flow {
    /// At the next command.
    On,
    /// After the innermost loop, and after this many of the loops around it.
    Break(usize),
    /// In the including script.
    Return,
    /// Nowhere.
    Stop,
}

impl Run<'_> {
    pub(super) fn block(&mut self, steps: &[Step]) -> Result<Flow, Problem> {
        if self.depth >= DEPTH_MAX {
            return Err(Problem::TooDeep);
        }
        self.spend(1)?;
        self.depth += 1;
        let mut flow = Flow::On;
        for step in steps {
            self.spend(STRING_STEPS)?;
            flow = match step {
                Step::If(branches) => self.branch(branches)?,
                Step::Stop => Flow::Stop,
                Step::Return => Flow::Return,
                Step::Break(outer) => Flow::Break(*outer),
                Step::Include(include) => self.include(include)?,
                Step::ForEveryPart(block) => self.for_every_part(block)?,
                other => self.execute(other).map(|()| Flow::On)?,
            };
            if flow != Flow::On {
                break;
            }
        }
        self.depth -= 1;
        Ok(flow)
    }

    fn branch(&mut self, branches: &[(Test, Vec<Step>)]) -> Result<Flow, Problem> {
        for (test, block) in branches {
            if self.holds(test)? {
                return self.block(block);
            }
        }
        Ok(Flow::On)
    }

    fn include(&mut self, include: &Include) -> Result<Flow, Problem> {
        self.spend(INCLUDE_STEPS + include.name.len())?;
        // The server has no global scripts.
        let script = match self.mail.context.script(&include.name).filter(|_| !include.is_global) {
            Some(script) => script,
            None if include.is_optional => return Ok(Flow::On),
            None => return Err(Problem::MissingScript(quoted(&include.name))),
        };
        let is_same = |other: &&Script| std::ptr::eq(*other, script);
        if !self.included.iter().any(is_same) {
            self.included.push(script);
        } else if include.is_once {
            return Ok(Flow::On);
        }
        self.callers.push(self.scope.script);
        if self.callers.iter().any(is_same) {
            return Err(Problem::RecursiveInclude(quoted(&include.name)));
        }
        if self.callers.len() > INCLUDE_DEPTH_MAX {
            return Err(Problem::TooDeep);
        }
        let caller = std::mem::replace(&mut self.scope, Scope::of(script));
        let flow = self.block(&script.steps)?;
        self.scope = caller;
        self.callers.pop();
        Ok(if flow == Flow::Stop { Flow::Stop } else { Flow::On })
    }

    /// The outermost loop begins with the message itself. An inner one visits the descendants of the
    /// current part.
    fn for_every_part(&mut self, block: &[Step]) -> Result<Flow, Problem> {
        let outer = self.part;
        let mut flow = Flow::On;
        for part in self.subtree()?.skip(usize::from(outer.is_some())) {
            self.part = Some(part);
            flow = self.block(block)?;
            if flow != Flow::On {
                break;
            }
        }
        self.part = outer;
        Ok(match flow {
            Flow::Break(outer) => outer.checked_sub(1).map_or(Flow::On, Flow::Break),
            other => other,
        })
    }
}
