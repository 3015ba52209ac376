//! In-memory state of the domains above this crate, whose types [`Service`] cannot name.
//!
//! Each state builds itself on first use, so there is no registration that could be forgotten.

use crate::Service;
use std::any::Any;
use std::sync::OnceLock;

/// A type of which each gateway holds one value, returned by [`Service::domain`].
pub trait DomainState: Any + Send + Sync {
    /// Builds the value. Concurrent first uses may each call this, and all get the same result.
    fn new(app: &Service) -> Self;
}

impl<T: Any + Default + Send + Sync> DomainState for T {
    fn new(_: &Service) -> Self {
        Self::default()
    }
}

/// An append-only list with one value per type. Reading it takes no lock.
#[derive(Debug, Default)]
pub struct DomainStates(OnceLock<(Box<dyn Any + Send + Sync>, Box<Self>)>);

impl DomainStates {
    fn get_or_insert<T: Any + Send + Sync>(&self, new: &dyn Fn() -> T) -> &T {
        let (value, rest) = self.0.get().unwrap_or_else(|| {
            // Built outside the lock, because one state may need another.
            let value = Box::new(new());
            self.0.get_or_init(|| (value, Box::default()))
        });
        value.downcast_ref().unwrap_or_else(|| rest.get_or_insert(new))
    }
}

impl Service {
    /// Returns this gateway's value of a domain's state.
    pub fn domain<T: DomainState>(&self) -> &T {
        self.domains.get_or_insert(&|| T::new(self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_type_keeps_its_first_value_even_if_built_from_another() {
        let states = DomainStates::default();
        let outer = states.get_or_insert(&|| u16::from(*states.get_or_insert(&|| 1_u8)) + 1);
        assert_eq!(*outer, 2);
        assert_eq!(*states.get_or_insert(&|| 7_u8), 1);
        assert!(std::ptr::eq(outer, states.get_or_insert(&|| 7_u16)));
    }
}
