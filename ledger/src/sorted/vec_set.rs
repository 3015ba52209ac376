//! A sorted vector whose methods and encoding are those of `BTreeSet`.

use super::vec_map::VecMap;
use borsh::{BorshDeserialize, BorshSerialize};
use core::iter::Map;
use core::ops::RangeBounds;

type Keys<M, T> = Map<<M as IntoIterator>::IntoIter, fn(<M as IntoIterator>::Item) -> T>;

#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct VecSet<T: Ord>(VecMap<T, ()>);

impl<T: Ord> VecSet<T> {
    pub const fn new() -> Self {
        Self(VecMap::new())
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> + Clone {
        self.0.keys()
    }

    pub fn range(&self, range: impl RangeBounds<T>) -> impl Iterator<Item = &T> {
        self.0.range(range).map(|it| it.0)
    }

    pub fn difference<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a T> {
        self.iter().filter(|it| !other.contains(it))
    }

    pub fn get(&self, item: &T) -> Option<&T> {
        self.0.range::<T, _>(item..=item).next().map(|it| it.0)
    }

    pub fn first(&self) -> Option<&T> {
        self.iter().next()
    }

    pub fn contains(&self, item: &T) -> bool {
        self.0.contains_key(item)
    }

    pub fn insert(&mut self, item: T) -> bool {
        self.0.insert(item, ()).is_none()
    }

    pub fn remove(&mut self, item: &T) -> bool {
        self.0.remove(item).is_some()
    }

    pub fn pop_first(&mut self) -> Option<T> {
        self.0.pop_first().map(|it| it.0)
    }

    pub fn pop_last(&mut self) -> Option<T> {
        self.0.pop_last().map(|it| it.0)
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        self.0.retain(|item, ()| keep(item));
    }
}

impl<T: Ord> Default for VecSet<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: Ord> Extend<T> for VecSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        for item in items {
            self.insert(item);
        }
    }
}

impl<'a, T: Ord + Copy> Extend<&'a T> for VecSet<T> {
    fn extend<I: IntoIterator<Item = &'a T>>(&mut self, items: I) {
        self.extend(items.into_iter().copied());
    }
}

impl<T: Ord> FromIterator<T> for VecSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut set = Self::new();
        set.extend(items);
        set
    }
}

impl<T: Ord> IntoIterator for VecSet<T> {
    type Item = T;
    type IntoIter = Keys<VecMap<T, ()>, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter().map(|it| it.0)
    }
}

impl<'a, T: Ord> IntoIterator for &'a VecSet<T> {
    type Item = &'a T;
    type IntoIter = Keys<&'a VecMap<T, ()>, &'a T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter().map(|it| it.0)
    }
}
