//! Who asks the bank.

use super::command::{Caller, Command};
use super::logins::key_of;
use crate::passkeys::Owner;
use crate::problem::Problem;
use crate::register::staff::Member;
use crate::wire::staff::Role;

/// Who asks.
#[derive(Clone, Debug)]
pub(crate) enum Asker {
    /// Whoever can read the gateway's directory.
    Machine,
    /// A member of staff, until then.
    Staff(Member, u64),
    /// Whoever asked for a deed, which was judged.
    Deed(String),
}

impl Asker {
    /// The login; the machine has none.
    pub(crate) fn login(&self) -> &str {
        match self {
            Asker::Machine => "",
            Asker::Staff(member, _) => &member.login,
            Asker::Deed(login) => login,
        }
    }

    pub(crate) fn role(&self) -> Role {
        match self {
            Asker::Machine | Asker::Deed(_) => Role::Admin,
            Asker::Staff(member, _) => member.role,
        }
    }

    /// Whether somebody at the desk asks, whom colleagues look after.
    pub(crate) fn is_staff(&self) -> bool {
        matches!(self, Asker::Staff(..))
    }

    /// Whose passkeys can be added; the machine has no login.
    pub(crate) fn owner(&self) -> Option<Owner> {
        let Asker::Staff(Member { login, name, .. }, _) = self else { return None };
        Some(Owner { who: key_of(login), login: login.clone(), name: name.clone() })
    }
}

impl Caller for Asker {
    type Role = Role;
    const READER: Role = Role::Auditor;

    fn is_at_desk(&self) -> bool {
        !self.login().is_empty()
    }

    fn may(&self, command: &Command) -> Result<(), Problem> {
        let refused = |detail: &str| Err(Problem::forbidden(detail).because("not-allowed"));
        if self.role() == Role::Auditor && command.is_change {
            return refused("an auditor reads, and changes nothing");
        }
        if !self.is_staff() || command.is_direct {
            return Ok(());
        }
        if command.is_change {
            return refused("post it to /v1/deeds, with a reason");
        }
        let reads_as = if self.role() == Role::Auditor { Role::Reviewer } else { self.role() };
        match command.role {
            role if reads_as >= role => Ok(()),
            Role::Admin => refused("this has everybody's names in it: an admin can read it"),
            _ => refused("this has everybody's names in it: a reviewer or an auditor can save it"),
        }
    }
}
