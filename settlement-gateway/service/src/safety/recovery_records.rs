//! Recovery records (`Fact`): safety-critical state that must survive a restore. Each record is
//! appended to the journal and then [projected](super::projection) into the database. Records
//! contain no names, logins, free text or secrets, because the journal cannot be erased.

mod apply;
pub mod tills;

use super::projection::catch_up;
use crate::error::Problem;
use crate::{Service, random};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_storage::db::agents::AgentPeriod;
use hundi_gateway_storage::db::aliases::Claim;
use hundi_gateway_storage::db::cash_debts::DeferredCorrection;
use hundi_gateway_storage::db::compat::Token;
use hundi_gateway_storage::db::core_links::CoreLink;
use hundi_gateway_storage::db::delegate_keys::DelegateKey;
use hundi_gateway_storage::db::limit_decisions::LimitDecision;
use hundi_gateway_storage::db::mandate_log;
use hundi_gateway_storage::db::member_numbers::{RecordedNumber, RecordedPhone};
use hundi_gateway_storage::db::offline_consents::RecordedConsent;
use hundi_gateway_storage::db::orders::offline::Terminal;
use hundi_gateway_storage::db::payments::RefundKey;
use hundi_gateway_storage::db::projection::{OUTBOX, VERSIONS, set_version_stmts};
use hundi_gateway_storage::db::rails::{AcceptedRate, Component};
use hundi_gateway_storage::db::recovery_codes::{CoolingOff, RecoveryCode, Replacement};
use hundi_gateway_storage::db::remittances::Remittance;
use hundi_gateway_storage::db::revocations::Credential;
use hundi_gateway_storage::db::risk::{ActiveModel, ReviewOutline, RuleChange};
use hundi_gateway_storage::db::sale_refunds::SaleRefund;
use hundi_gateway_storage::db::villages::Village;
use hundi_gateway_storage::db::{Database, complaints, external, orders, staff};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::id::{AliasId, ExternalPaymentId, PaymentLinkId};
use hundi_gateway_types::base::interbank;
use hundi_gateway_types::dto::customer_details::Pause;
use hundi_gateway_types::dto::guardians::Allowance;
use hundi_gateway_types::dto::kill_switches::{Group, PaymentFeature};
use hundi_gateway_types::dto::staff::Role;
use hundi_journal::account::CustomerId;
use hundi_journal::account_refund::AccountRefund;
use hundi_journal::bank::{Bank, HandleError};
use hundi_journal::event::{Change, Event};
use hundi_journal::fact::Fact as StoredFact;
use hundi_journal::input::Input;
use hundi_journal::operation::OperateError;
use hundi_ledger::codec;

/// The maximum number of credentials per record. Each takes up to 41 of the record's 1,024 bytes.
const REVOKED_MAX: usize = 24;
/// The maximum number of offline tokens per recovery record. Each takes up to 106 of the record's
/// 1,024 bytes.
const TOKENS_MAX: usize = 9;
/// The maximum number of imported members per record. Each takes up to 33 of its 1,024 bytes.
const MEMBERS_MAX: usize = 30;

/// A recovery record: a database change that is also stored in the journal, to survive a restore. A
/// variant's index is stored as its `kind`, so only append variants, here and in every nested enum.
///
/// A record may be replayed over an older or newer database, so it must not depend on the previous
/// value. It either overwrites one whole setting (its [subject](Self::subject)), or describes an
/// irreversible change.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Fact {
    Pause {
        account: CustomerId,
        pause: Option<Pause>,
    },
    Closed {
        account: CustomerId,
        at: u64,
    },
    Erased {
        account: CustomerId,
    },
    Switch {
        way: PaymentFeature,
        group: Group,
        off_since: Option<u64>,
    },
    Revoked {
        credentials: Vec<Credential>,
    },
    /// A secret of an API key was rotated out, and is valid until `ends`.
    SecretRetired {
        key: [u8; 16],
        fingerprint: [u8; 16],
        ends: u64,
    },
    Staff {
        member: [u8; 16],
        role: Role,
        ended: u64,
    },
    /// Identifies a customer's valid login by its creation time, `since`, because a later login can
    /// reuse the `holder` ID. A stored login with any other creation time is revoked.
    Login {
        holder: [u8; 16],
        since: Option<u64>,
    },
    Access {
        account: CustomerId,
        access: Access,
    },
    Tier {
        holder: [u8; 16],
        tier: u8,
    },
    Shop {
        account: CustomerId,
        checked: Option<u64>,
    },
    Guardian {
        ward: [u8; 16],
        guardian: Option<[u8; 16]>,
        at: u64,
    },
    Allowance {
        ward: [u8; 16],
        guardian: [u8; 16],
        allowance: Allowance,
    },
    Till(tills::TillFact),
    TillExplained {
        till: CustomerId,
        deed: CustomerId,
        at: u64,
        change_minor: i64,
    },
    TillCash {
        till: CustomerId,
        reference: [u8; 16],
    },
    TokensIssued {
        tokens: Vec<Token>,
    },
    TokenSpent {
        id: [u8; 16],
        reported: Option<u64>,
        is_taken: bool,
    },
    /// Revokes the account's offline payment tokens issued up to `until`, in Unix microseconds.
    TokensRevoked {
        account: CustomerId,
        until: u64,
    },
    /// The idempotency key of a refund whose own journal event does not carry it: one made under
    /// journal format 1, or one of an external payment.
    RefundKey(RefundKey),
    /// A voucher batch was cancelled. It then pays only for vouchers that shops accepted offline.
    SheetCancelled {
        reference: [u8; 16],
    },
    /// A change to a delegation or a minor's guardianship, or a payment under one.
    Mandate(mandate_log::Entry),
    /// A shop's merchant category code.
    Category {
        account: CustomerId,
        mcc: Option<u16>,
    },
    /// Binds a handle, identified by its hash, to a payment alias.
    AliasClaimed(Claim),
    AliasRevoked {
        alias: AliasId,
    },
    /// A consent to share statements was withdrawn or has expired.
    ConsentEnded {
        id: [u8; 16],
    },
    /// Assigns a device key to a delegate who pays from another customer's account. Written before
    /// the key is enrolled.
    DelegateKey(DelegateKey),
    /// A correction of a cash deposit or withdrawal that leaves the customer in debt, or changes
    /// that debt.
    CashCorrected(DeferredCorrection),
    /// A snapshot of a merchant order's state, written on each change.
    Order(Box<orders::State>),
    /// A payment link was deactivated and accepts no more payments.
    LinkDeactivated {
        link: PaymentLinkId,
    },
    /// Assigns a virtual checkout terminal to a merchant's account. Written before the terminal is
    /// enrolled.
    Terminal(Terminal),
    /// A snapshot of an external payment's state, written on each change.
    External(Box<external::State>),
    /// Staff have enabled or disabled a payment provider or plugin.
    Toggled {
        component: Component,
        is_on: bool,
    },
    /// An external payment is for the single-use merchant code from which the record's ID derives.
    BillClaimed {
        payment: ExternalPaymentId,
    },
    /// The cause of the general ledger postings in the same event.
    Booked(Box<external::bookings::Booking>),
    /// An exchange rate has passed its checks, or staff have accepted it.
    RateAccepted(AcceptedRate),
    /// A snapshot of a difference with a payment provider, written on each change.
    RailCase(Box<external::cases::Case>),
    /// A signed cut or confirmation of a settlement window, by this bank or a member.
    Advice {
        record: Vec<u8>,
    },
    /// An advice has changed a settlement instruction, which the event feed announces.
    SettlementChanged {
        id: String,
        change: String,
    },
    /// The decision on a member's online payment, from which the record's ID derives.
    InterbankOutcome(interbank::Outcome),
    /// Another bank's information about a cleared entry. The record's ID derives from both.
    Remittance(Remittance),
    /// Statements list each payment of this and later clearings from the bank that the record's ID
    /// derives from. Earlier clearings stay one line, as customers have downloaded them.
    ItemisedFrom {
        clearing: u32,
    },
    /// A device's recovery code, by its hash. It replaces the device's earlier one.
    RecoveryCode(RecoveryCode),
    /// A device has joined by a recovery code.
    CoolingOff(CoolingOff),
    /// A bank has entered the rails file as a member, or has left it.
    Membership {
        bank: u16,
        is_listed: bool,
    },
    /// The cause of the postings in the same event: another bank's debt was written off, or restored.
    BankWrittenOff {
        bank: u16,
    },
    /// A savings account in the core banking system was linked to an account, or released.
    CoreLink(CoreLink),
    /// A transfer from savings has taken the slot of the day from which the record's ID derives.
    PullCounted {
        payment: ExternalPaymentId,
    },
    /// The idempotency key or statement line from which the record's ID derives has been used `by`
    /// this payment or advice.
    Claimed {
        by: [u8; 16],
    },
    /// A device's offline limit was set or cancelled.
    Limit(LimitDecision),
    /// A fraud rule was changed.
    Rule(RuleChange),
    /// A scoring model was activated.
    Model(ActiveModel),
    /// An account's box and offline allowance were set.
    Village {
        account: CustomerId,
        terms: Village,
    },
    /// A complaint or call needs an answer, or has got it.
    Complaint(complaints::Outline),
    /// A dispute or fraud flag was opened or decided.
    Review(ReviewOutline),
    /// A device has taken the place of the one whose recovery code it used.
    Replacement(Replacement),
    /// An offline sale was refunded from the account. The journal writes this in its own form.
    SaleRefund(SaleRefund),
    /// An account has become a village agent, or has ceased to be one.
    Agent(AgentPeriod),
    /// An import has opened accounts with these member numbers.
    MembersImported {
        numbers: Vec<RecordedNumber>,
    },
    /// An existing account's member number was set, removed or erased.
    MemberNumber(RecordedNumber),
    /// An import has opened accounts for members whom it knew only by these phone numbers.
    MembersImportedByPhone {
        phones: Vec<RecordedPhone>,
    },
    /// A device has joined with its owner's consent to offline payments.
    OfflineConsent(RecordedConsent),
}

/// The assignment of an account to a customer login.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Access {
    Assigned {
        holder: [u8; 16],
    },
    /// The account was detached from its login and assigned to a new customer record.
    Released {
        person: [u8; 16],
    },
    /// The account's login is revoked, and its devices cannot log in either.
    Blocked,
}

impl Fact {
    /// Builds the recovery records for newly issued offline payment tokens, split so that each
    /// record fits in 1,024 bytes.
    pub fn for_issued_tokens(tokens: &[Token]) -> Vec<Self> {
        tokens.chunks(TOKENS_MAX).map(|it| Self::TokensIssued { tokens: it.to_vec() }).collect()
    }

    /// Builds the recovery records that revoke `credentials`, split so that each record fits in
    /// 1,024 bytes.
    pub fn for_revocations(credentials: &[Credential]) -> Vec<Self> {
        credentials
            .chunks(REVOKED_MAX)
            .map(|it| Self::Revoked { credentials: it.to_vec() })
            .collect()
    }

    /// Builds the recovery records for new accounts' member numbers and phone numbers, split so that
    /// each record fits in 1,024 bytes.
    pub fn for_imported_members(numbers: &[RecordedNumber], phones: &[RecordedPhone]) -> Vec<Self> {
        let by_number = |it: &[RecordedNumber]| Self::MembersImported { numbers: it.to_vec() };
        let by_phone = |it: &[RecordedPhone]| Self::MembersImportedByPhone { phones: it.to_vec() };
        let numbered = numbers.chunks(MEMBERS_MAX).map(by_number);
        numbered.chain(phones.chunks(MEMBERS_MAX).map(by_phone)).collect()
    }

    /// Returns a key for the setting that this record overwrites, such as one account's pause, if
    /// any. Among records with the same key, the one created last wins.
    pub fn subject(&self) -> Option<Vec<u8>> {
        let (name, id) = match self {
            Self::Pause { account, .. } => ("pause", account.0.to_vec()),
            Self::Switch { way, group, .. } => ("switch", codec::encode(&(way, group))),
            Self::Staff { member, .. } => ("staff", member.to_vec()),
            Self::Login { holder, .. } => ("login", holder.to_vec()),
            Self::Access { account, .. } => ("access", account.0.to_vec()),
            Self::Tier { holder, .. } => ("tier", holder.to_vec()),
            Self::Shop { account, .. } => ("shop", account.0.to_vec()),
            Self::Category { account, .. } => ("category", account.0.to_vec()),
            Self::Mandate(entry) => (entry.change.setting()?, entry.mandate.0.to_vec()),
            Self::Guardian { ward, .. } => ("guardian", ward.to_vec()),
            Self::Allowance { ward, guardian, .. } => ("allowance", [*ward, *guardian].concat()),
            Self::RailCase(case) => ("rail case", case.id.0.to_vec()),
            Self::Toggled { component, .. } => ("toggle", codec::encode(component)),
            Self::Membership { bank, .. } => ("member", codec::encode(bank)),
            Self::CoreLink(link) => ("core link", link.key()),
            Self::RateAccepted(rate) => ("rate", rate.key()),
            Self::RecoveryCode(code) => ("recovery code", code.device.to_vec()),
            Self::Limit(decision) => ("limit", decision.device.0.to_vec()),
            Self::Rule(rule) => ("rule", rule.name.clone().into_bytes()),
            Self::Model(_) => ("model", Vec::new()),
            Self::Village { account, .. } => ("village", account.0.to_vec()),
            Self::Agent(period) => ("agent", period.key()),
            Self::MemberNumber(it) => ("member number", it.account.to_vec()),
            Self::Review(it) => ("review", it.decision.map(|_| it.id.clone().into_bytes())?),
            Self::Closed { .. }
            | Self::Complaint(_)
            | Self::External(_)
            | Self::Booked(_)
            | Self::ConsentEnded { .. }
            | Self::Erased { .. }
            | Self::LinkDeactivated { .. }
            | Self::AliasClaimed(_)
            | Self::AliasRevoked { .. }
            | Self::DelegateKey(_)
            | Self::Terminal(_)
            | Self::BillClaimed { .. }
            | Self::Order(_)
            | Self::Revoked { .. }
            | Self::SecretRetired { .. }
            | Self::SheetCancelled { .. }
            | Self::Till(_)
            | Self::TillExplained { .. }
            | Self::TillCash { .. }
            | Self::CashCorrected(_)
            | Self::TokensIssued { .. }
            | Self::TokenSpent { .. }
            | Self::TokensRevoked { .. }
            | Self::Advice { .. }
            | Self::SettlementChanged { .. }
            | Self::InterbankOutcome(_)
            | Self::Remittance(_)
            | Self::ItemisedFrom { .. }
            | Self::CoolingOff(_)
            | Self::BankWrittenOff { .. }
            | Self::PullCounted { .. }
            | Self::Claimed { .. }
            | Self::Replacement(_)
            | Self::SaleRefund(_)
            | Self::MembersImported { .. }
            | Self::MembersImportedByPhone { .. }
            | Self::OfflineConsent(_)
            | Self::RefundKey(_) => return None,
        };
        Some([name.as_bytes(), b":", &id].concat())
    }

    /// Returns whether the record changes permissions. Such records invalidate cached logins, and
    /// take effect even if the journal is full.
    pub(crate) fn changes_access(&self) -> bool {
        match self {
            Self::Mandate(entry) => entry.change.spend().is_none(),
            Self::Pause { .. }
            | Self::Closed { .. }
            | Self::Erased { .. }
            | Self::Switch { .. }
            | Self::Revoked { .. }
            | Self::SecretRetired { .. }
            | Self::Staff { .. }
            | Self::Login { .. }
            | Self::Access { .. }
            | Self::Tier { .. }
            | Self::Shop { .. }
            | Self::Guardian { .. }
            | Self::Allowance { .. }
            | Self::TokensRevoked { .. }
            | Self::SheetCancelled { .. }
            | Self::Category { .. }
            | Self::AliasRevoked { .. }
            | Self::ConsentEnded { .. }
            | Self::RecoveryCode(_)
            | Self::CoolingOff(_)
            | Self::Rule(_)
            | Self::Model(_)
            | Self::Review(_)
            | Self::Replacement(_)
            | Self::Agent(_)
            | Self::MemberNumber(_)
            | Self::Toggled { .. } => true,
            Self::Till(_)
            | Self::TillExplained { .. }
            | Self::TillCash { .. }
            | Self::TokensIssued { .. }
            | Self::TokenSpent { .. }
            | Self::RefundKey(_)
            | Self::DelegateKey(_)
            | Self::AliasClaimed(_)
            | Self::CashCorrected(_)
            | Self::RateAccepted(_)
            | Self::Order(_)
            | Self::LinkDeactivated { .. }
            | Self::BillClaimed { .. }
            | Self::Terminal(_)
            | Self::RailCase(_)
            | Self::Booked(_)
            | Self::Advice { .. }
            | Self::SettlementChanged { .. }
            | Self::InterbankOutcome(_)
            | Self::Remittance(_)
            | Self::ItemisedFrom { .. }
            | Self::Membership { .. }
            | Self::BankWrittenOff { .. }
            | Self::CoreLink(_)
            | Self::PullCounted { .. }
            | Self::Claimed { .. }
            | Self::Limit(_)
            | Self::Village { .. }
            | Self::Complaint(_)
            | Self::SaleRefund(_)
            | Self::MembersImported { .. }
            | Self::MembersImportedByPhone { .. }
            | Self::OfflineConsent(_)
            | Self::External(_) => false,
        }
    }

    pub fn encode(&self, id: [u8; 16], at_micros: u64) -> StoredFact {
        let mut data = codec::encode(self);
        let kind = data.remove(0).into();
        StoredFact { id, at_micros, kind, data }
    }

    /// Returns the booking behind an event's transactions, if there is one.
    pub fn booking(event: &Event) -> Option<external::bookings::Booking> {
        match &event.change {
            Change::Noted { fact } if !event.transactions.is_empty() => match Self::decode(fact)? {
                Self::Booked(booking) => Some(*booking),
                _ => None,
            },
            _ => None,
        }
    }

    /// Decodes a stored record. Returns `None` for a kind added by a later release.
    pub fn decode(stored: &StoredFact) -> Option<Self> {
        if let Some(booking) = external::bookings::Booking::of_instalment(stored) {
            return Some(Self::Booked(booking.into()));
        }
        if let Some(refund) = AccountRefund::from_fact(stored) {
            return Some(Self::SaleRefund(refund.into()));
        }
        Self::try_from_slice(&[&[u8::try_from(stored.kind).ok()?], &stored.data[..]].concat()).ok()
    }
}

/// Appends a recovery record to the journal, and waits until the database reflects it.
pub async fn record(app: &Service, fact: Fact) -> Result<(), Problem> {
    record_all(app, vec![fact]).await
}

/// Like [`record`], but appends nothing and returns false unless `is_allowed`. The check is atomic across
/// gateways. The record is never deferred, so it must not change access.
pub async fn record_if(
    app: &Service,
    fact: Fact,
    is_allowed: impl FnOnce(&Bank) -> bool + Send + 'static,
) -> Result<bool, Problem> {
    let Some((_, stored)) = encode_all(app, vec![fact]).await?.pop() else { return Ok(false) };
    match app.bank.handle_if(stored.id, is_allowed, vec![Input::Note(stored)]).await {
        Err(AskBankError::Refused(HandleError::Operate(OperateError::Reference))) => {
            return Ok(false);
        }
        noted => noted?,
    }
    catch_up(app).await.map(|()| true)
}

/// Like [`record`], for several records in one commit.
pub async fn record_all(app: &Service, facts: Vec<Fact>) -> Result<(), Problem> {
    if facts.is_empty() {
        return Ok(());
    }
    let changes_access = facts.iter().any(Fact::changes_access);
    let can_defer = facts.iter().all(Fact::changes_access);
    let dated = encode_all(app, facts).await?;
    let mut is_deferred = can_defer && !app.monitor.writes.is_journal_writable();
    if !is_deferred {
        let notes = dated.iter().map(|(_, stored)| Input::Note(stored.clone()));
        match app.bank.handle(notes.collect()).await {
            // The oldest books take no record until they resume, which converts them.
            Err(AskBankError::Refused(HandleError::Stopped)) if can_defer => {
                is_deferred = true;
            }
            noted => drop(noted?),
        }
    }
    if is_deferred {
        app.with_db(move |db| dated.iter().try_for_each(|it| defer(db, it))).await?;
    } else {
        catch_up(app).await?;
    }
    // `catch_up` clears this gateway's cached logins only if it applies the records itself. Another
    // gateway may have applied them first, so clear the cache here too.
    if changes_access {
        app.state.invalidate_caches();
    }
    Ok(())
}

/// Revokes the credentials returned by `find`, which receives the current time.
pub async fn revoke(
    app: &Service,
    find: impl FnOnce(&dyn Database, u64) -> Result<Vec<Credential>, StoreError> + Send + 'static,
) -> Result<(), Problem> {
    record_all(app, Fact::for_revocations(&app.with_db_at(find).await?)).await
}

/// Encodes records for the journal. Timestamps each later than the one that it supersedes,
/// even if the clock was set back.
async fn encode_all(app: &Service, facts: Vec<Fact>) -> Result<Vec<(Fact, StoredFact)>, Problem> {
    if facts.iter().any(|fact| fact.subject().is_some()) {
        catch_up(app).await?;
    }
    let (mut dated, mut at) = (Vec::new(), app.clock.micros());
    for fact in facts {
        if let Some(subject) = fact.subject() {
            let current = app.with_db(move |db| VERSIONS.get(db, &subject)).await?;
            at = at.max(current.map_or(0, |(current, _)| current.saturating_add(1)));
        }
        let stored = fact.encode(random()?, at);
        dated.push((fact, stored));
        at = at.saturating_add(1);
    }
    Ok(dated)
}

/// Applies a record to the database, and queues it in the outbox until the journal takes it.
fn defer(db: &dyn Database, (fact, stored): &(Fact, StoredFact)) -> Result<(), StoreError> {
    let mut statements = fact.statements(db)?;
    if let Some(subject) = fact.subject() {
        statements.extend(set_version_stmts(&subject, (stored.at_micros, stored.id))?);
    }
    let key = [&stored.at_micros.to_be_bytes()[..], &stored.id].concat();
    statements.push(OUTBOX.adding(&key, None, &codec::encode(stored))?);
    db.change(&statements).map(drop)
}

/// Appends the records that were queued while the journal could not take them.
pub async fn flush_outbox(app: &Service) -> Result<(), Problem> {
    for (key, bytes) in app.with_db(|db| OUTBOX.after(db, &[])).await? {
        let stored = StoredFact::try_from_slice(&bytes).map_err(Problem::internal)?;
        app.bank.handle(vec![Input::Note(stored)]).await?;
        app.with_db(move |db| OUTBOX.forget(db, &key)).await?;
    }
    Ok(())
}

/// Returns the opaque ID that represents a staff login in the journal, creating it if needed.
pub async fn opaque_staff_id(app: &Service, login: &str) -> Result<[u8; 16], Problem> {
    let (login, new) = (login.to_owned(), random()?);
    app.with_db(move |db| staff::id_of(db, &login, new)).await
}

/// Gives every staff member the opaque ID by which the journal refers to them. Doing so early gets
/// the IDs into backups; a restored database without them could not match later role changes to
/// staff logins.
pub(crate) async fn assign_ids(app: &Service) -> Result<(), Problem> {
    for login in app.with_db(staff::without_id).await? {
        opaque_staff_id(app, &login).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_types::dto::customer_details::PausedBy;
    use hundi_journal::fact::DATA_BYTES_MAX;
    use hundi_ledger::id::PublicKey;
    use hundi_ledger::money::Amount;

    #[test]
    fn encoded_variant_tags_are_stable_and_unknown_kinds_skipped() {
        let last = (
            PaymentFeature::Transfers,
            Group::Villages,
            Role::Admin,
            PausedBy::Bank,
            Access::Blocked,
        );
        assert_eq!(codec::encode(&last), [8, 6, 4, 2, 2]);
        assert_eq!(codec::encode(&Credential::Webhook { id: [0; 16] })[0], 5);
        assert_eq!(codec::encode(&Allowance::default()), [0; 3]);
        let fact = Fact::TillCash { till: CustomerId([7; 16]), reference: [7; 16] };
        let stored = fact.encode([1; 16], 2);
        assert_eq!((stored.kind, &stored.data[..]), (15, &[7; 32][..]));
        assert_eq!(Fact::decode(&stored), Some(fact));
        let terminal = Terminal { account: [1; 16], sealing: [2; 32] };
        let noted = Fact::Terminal(terminal).encode([1; 16], 2);
        assert_eq!([&noted, &stored].map(Terminal::from_fact), [Some(terminal), None]);
        let (device, limit) = (PublicKey([3; 32]), Amount::ZERO);
        let decision = LimitDecision { device, limit, is_scored: false, since: 4, is_named: None };
        assert_eq!(LimitDecision::of(&Fact::Limit(decision).encode([1; 16], 2)), Some(decision));
        for kind in [255, 256 + 15] {
            assert_eq!(Fact::decode(&StoredFact { kind, ..stored.clone() }), None);
        }
    }

    #[test]
    fn many_revocations_are_split_into_records_within_size_limit() {
        let facts =
            Fact::for_revocations(&vec![Credential::Session { hash: [1; 32], began: 2 }; 100]);
        assert_eq!(facts.len(), 5);
        assert!(facts.iter().all(|it| it.encode([0; 16], 0).data.len() <= DATA_BYTES_MAX));
    }
}
