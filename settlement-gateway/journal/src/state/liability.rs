//! Who answers for a device's payments: findings about devices, and the accounts
//! that share an owner.

use crate::bank::Bank;
use crate::books::account::CustomerId;
use crate::state::State;
use alloc::collections::{BTreeMap, BTreeSet};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::PublicKey;
use hundi_ledger::record::entry::Header;

/// The data of a [`FINDING`](crate::fact::FINDING).
#[derive(Clone, Copy, Debug, BorshSerialize, BorshDeserialize)]
pub(crate) enum Finding {
    /// The device was reported lost at this time, Unix seconds.
    Lost(PublicKey, u64),
    Robbed(PublicKey),
    LimitsApproved(PublicKey),
    SameOwner(CustomerId, CustomerId),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Liability {
    lost: BTreeMap<PublicKey, u64>,
    pub(crate) robbed: BTreeSet<PublicKey>,
    approved: BTreeSet<PublicKey>,
    /// For an account whose owner has several, the others.
    others: BTreeMap<CustomerId, BTreeSet<CustomerId>>,
}

impl Liability {
    pub(super) fn note(&mut self, finding: Finding) {
        match finding {
            Finding::Lost(key, at) => _ = self.lost.insert(key, at),
            Finding::Robbed(key) => _ = self.robbed.insert(key),
            Finding::LimitsApproved(key) => _ = self.approved.insert(key),
            Finding::SameOwner(a, b) => {
                let all = BTreeSet::from_iter(self.accounts_of(a).chain(self.accounts_of(b)));
                for account in &all {
                    let others = all.iter().filter(|it| *it != account);
                    self.others.insert(*account, others.copied().collect());
                }
            }
        }
    }

    /// An account, followed by the others of its owner.
    pub(crate) fn accounts_of(&self, account: CustomerId) -> impl Iterator<Item = CustomerId> {
        [account].into_iter().chain(self.others.get(&account).into_iter().flatten().copied())
    }

    /// Whether an entry is dated after its device was reported lost.
    pub(crate) fn follows_loss(&self, header: &Header) -> bool {
        self.lost.get(&header.author.key).is_some_and(|at| u64::from(header.time) > *at)
    }

    /// Whether the device's owner answers for an entry only with the device's reserves, if at all.
    pub(crate) fn is_stolen(&self, header: &Header) -> bool {
        self.follows_loss(header) || self.robbed.contains(&header.author.key)
    }
}

impl State {
    /// See [`Bank::limit_blocker`].
    pub(crate) fn limit_blocker(&self, account: CustomerId) -> Option<PublicKey> {
        if self.cases.is_empty() {
            return None;
        }
        let accounts = self.liability.accounts_of(account).filter_map(|it| self.customers.get(&it));
        accounts.flat_map(|it| &it.authors).copied().find(|key| self.blocks_limits(key))
    }

    fn blocks_limits(&self, key: &PublicKey) -> bool {
        let Some((case, author)) = self.cases.get(key).zip(self.authors.get(key)) else {
            return false;
        };
        let owes = !self.debts_signed_by(key).is_empty()
            || self.payouts_of(author.customer).any(|it| it.payer == *key);
        // Anybody may hold a bearer key, and a device without grants has promised nothing.
        author.spendable().next().is_some()
            && (case.closed.is_none() || owes)
            && !self.liability.approved.contains(key)
            && !self.liability.robbed.contains(key)
    }
}

impl Bank {
    /// A double-spending device of the account's owner, whose open review or debts keep the account
    /// from getting grants until staff approve.
    pub fn limit_blocker(&self, account: CustomerId) -> Option<PublicKey> {
        self.state.limit_blocker(account)
    }

    /// Whether a device is a [`Bank::limit_blocker`] for its owner's accounts.
    pub fn blocks_limits(&self, key: &PublicKey) -> bool {
        self.state.blocks_limits(key)
    }

    /// Whether staff have found that a device's owner was robbed.
    pub fn is_robbed(&self, key: &PublicKey) -> bool {
        self.state.liability.robbed.contains(key)
    }

    /// An account, followed by the others that are known to have the same owner.
    pub fn owner_accounts(&self, account: CustomerId) -> impl Iterator<Item = CustomerId> {
        self.state.liability.accounts_of(account)
    }
}
