//! Translation of recovery records into SQL statements.

use super::{Access, Fact};
use hundi_gateway_storage::db::consents::purge_stmts;
use hundi_gateway_storage::db::delegate_keys::KEYS;
use hundi_gateway_storage::db::guardians::{self, Link};
use hundi_gateway_storage::db::orders::offline::TERMINALS;
use hundi_gateway_storage::db::payment_links::DEACTIVATED;
use hundi_gateway_storage::db::rails::MEMBERSHIPS;
use hundi_gateway_storage::db::rows::SqlStatement;
use hundi_gateway_storage::db::vouchers::cancel_stmt;
use hundi_gateway_storage::db::{
    Database, aliases, compat, customer_details, erase, holders, kill_switches, mandates, notes,
    revocations, staff, tills,
};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::dto::cash::CountAdjustment;
use hundi_journal::account::CustomerId;

impl Fact {
    /// Whether building this record's SQL reads rows that earlier recovery records may change. If
    /// so, their pending statements must be committed first.
    pub(crate) fn reads_projection(&self) -> bool {
        match self {
            Self::SecretRetired { .. }
            | Self::Login { .. }
            | Self::Access { .. }
            | Self::Till(_)
            | Self::TillExplained { .. }
            | Self::TokenSpent { .. }
            | Self::TokensRevoked { .. }
            | Self::Mandate(_)
            | Self::Order(_)
            | Self::RecoveryCode(_)
            | Self::Complaint(_)
            | Self::Review(_)
            | Self::External(_) => true,
            Self::Pause { .. }
            | Self::Booked(_)
            | Self::Closed { .. }
            | Self::Erased { .. }
            | Self::Switch { .. }
            | Self::Revoked { .. }
            | Self::Staff { .. }
            | Self::Tier { .. }
            | Self::Shop { .. }
            | Self::Guardian { .. }
            | Self::Allowance { .. }
            | Self::TillCash { .. }
            | Self::TokensIssued { .. }
            | Self::RefundKey(_)
            | Self::SheetCancelled { .. }
            | Self::Category { .. }
            | Self::DelegateKey(_)
            | Self::AliasClaimed(_)
            | Self::AliasRevoked { .. }
            | Self::ConsentEnded { .. }
            | Self::CashCorrected(_)
            | Self::RateAccepted(_)
            | Self::LinkDeactivated { .. }
            | Self::BillClaimed { .. }
            | Self::Terminal(_)
            | Self::RailCase(_)
            | Self::Advice { .. }
            | Self::SettlementChanged { .. }
            | Self::InterbankOutcome(_)
            | Self::Remittance(_)
            | Self::ItemisedFrom { .. }
            | Self::CoolingOff(_)
            | Self::Replacement(_)
            | Self::SaleRefund(_)
            | Self::Membership { .. }
            | Self::BankWrittenOff { .. }
            | Self::CoreLink(_)
            | Self::PullCounted { .. }
            | Self::Claimed { .. }
            | Self::Limit(_)
            | Self::Rule(_)
            | Self::Model(_)
            | Self::Village { .. }
            | Self::Agent(_)
            | Self::MembersImported { .. }
            | Self::MemberNumber(_)
            | Self::MembersImportedByPhone { .. }
            | Self::OfflineConsent(_)
            | Self::Toggled { .. } => false,
        }
    }

    pub fn statements(&self, db: &dyn Database) -> Result<Vec<SqlStatement>, StoreError> {
        Ok(match *self {
            Self::Pause { account, pause } => customer_details::pause_stmts(&account, pause)?,
            Self::Closed { account, at } => vec![notes::close_account_stmt(&account, at)],
            Self::ConsentEnded { id } => purge_stmts(&id),
            Self::Erased { account } => Vec::from_iter(erase::schedule_stmt(db, &account)?),
            Self::LinkDeactivated { link } => vec![DEACTIVATED.adding(&link.0, None, &true)?],
            Self::AliasClaimed(ref claim) => aliases::claim_stmts(claim)?,
            Self::AliasRevoked { alias } => aliases::revoke_stmts(&alias)?,
            Self::Switch { way, group, off_since } => {
                vec![kill_switches::toggle_stmt(way, group, off_since)?]
            }
            Self::Revoked { ref credentials } => {
                let each = credentials.iter().map(|it| revocations::revoke_stmts(db, it));
                each.collect::<Result<Vec<_>, _>>()?.concat()
            }
            Self::SecretRetired { key, fingerprint, ends } => {
                revocations::retire_secret_stmts(db, &key, fingerprint, ends)?
            }
            Self::Staff { member, role, ended } => {
                let login = staff::login_of(db, &member)?;
                Vec::from_iter(login.map(|login| staff::update_stmt(&login, role, ended)))
            }
            Self::Login { holder, since } => match holders::find(db, &holder)? {
                Some(held) if Some(held.since) != since => holders::revoke_login_stmts(&holder),
                _ => Vec::new(),
            },
            Self::Access { account, access } => access_statements(db, &account, access)?,
            Self::Tier { holder, tier } => vec![holders::set_tier_stmt(&holder, tier)],
            Self::Shop { account, checked } => vec![notes::verify_shop_stmt(&account, checked)],
            Self::Guardian { ward, guardian, at } => guardians::link_stmts(&ward, guardian, at),
            Self::Allowance { ward, guardian, ref allowance } => {
                vec![guardians::set_allowance_stmt(&Link {
                    ward,
                    guardian,
                    allowance: allowance.clone(),
                })]
            }
            Self::Mandate(ref entry) => mandates::apply_stmts(db, entry)?,
            Self::Terminal(it) => vec![TERMINALS.adding(&it.sealing, Some(it.account), &it)?],
            Self::DelegateKey(it) => vec![KEYS.adding(&it.key, Some(it.mandate.0), &it)?],
            Self::Category { account, mcc } => mandates::category_stmts(&account, mcc)?,
            // The `projection` module builds the SQL for these records, because it needs their
            // journal event.
            Self::Order(_)
            | Self::External(_)
            | Self::Booked(_)
            | Self::SettlementChanged { .. } => Vec::new(),
            // Read from the journal by their IDs.
            Self::BillClaimed { .. }
            | Self::Advice { .. }
            | Self::InterbankOutcome(_)
            | Self::BankWrittenOff { .. }
            | Self::PullCounted { .. }
            | Self::Claimed { .. }
            | Self::ItemisedFrom { .. } => Vec::new(),
            // Read by `rebuild`.
            Self::Limit(_) => Vec::new(),
            Self::Rule(ref rule) => rule.store_stmts()?,
            Self::Model(ref model) => model.store_stmts()?,
            Self::Village { account, ref terms } => terms.store_stmts(db, &account)?,
            Self::Agent(period) => period.store_stmts()?,
            Self::MembersImported { ref numbers } => {
                numbers.iter().map(|it| it.insert_stmt()).collect::<Result<_, _>>()?
            }
            Self::MemberNumber(ref number) => number.replace_stmts()?,
            Self::MembersImportedByPhone { ref phones } => {
                let each = phones.iter().map(|it| it.store_stmts(db));
                each.collect::<Result<Vec<_>, _>>()?.concat()
            }
            Self::OfflineConsent(consent) => Vec::from_iter(consent.restore_stmt(db)?),
            Self::Complaint(ref outline) => outline.restore_stmts(db)?,
            Self::Review(ref outline) => outline.store_stmts(db)?,
            Self::CoreLink(ref link) => link.store_stmts()?,
            Self::Membership { bank, is_listed } => {
                let key = bank.to_be_bytes();
                vec![
                    MEMBERSHIPS.forgetting(&key),
                    MEMBERSHIPS.adding(&key, None, &(bank, is_listed))?,
                ]
            }
            Self::RecoveryCode(code) => code.store_stmts(db)?,
            Self::CoolingOff(period) => vec![period.store_stmt()?],
            Self::Replacement(it) => vec![it.store_stmt()?],
            Self::SaleRefund(ref it) => vec![it.store_stmt()?],
            Self::Remittance(ref remittance) => remittance.store_stmts()?,
            Self::Toggled { ref component, is_on } => vec![component.toggle_stmt(is_on)?],
            Self::RailCase(ref case) => case.store_stmts()?,
            Self::Till(ref till) => till.statements(db)?,
            Self::TillExplained { till, deed: request, at, change_minor } => {
                let by = CountAdjustment { at, deed: request.to_string(), change_minor };
                tills::explain_stmts(db, &till.to_string(), by)?
            }
            Self::SheetCancelled { reference } => vec![cancel_stmt(&reference)?],
            Self::TillCash { till, reference } => tills::assign_cash_stmts(&till, &reference)?,
            Self::CashCorrected(it) => vec![it.insert_stmt()?],
            Self::RateAccepted(ref rate) => rate.store_stmts()?,
            Self::RefundKey(key) => key.store_stmts(),
            Self::TokensIssued { ref tokens } => tokens
                .iter()
                .map(|it| compat::TOKENS.adding(&it.id, Some(it.account), it))
                .collect::<Result<_, _>>()?,
            Self::TokenSpent { id, reported, is_taken } => {
                compat::spend_token_stmts(db, &id, reported, is_taken)?
            }
            Self::TokensRevoked { account, until } => {
                compat::revoke_tokens_stmts(db, account, until)?
            }
        })
    }
}

fn access_statements(
    db: &dyn Database,
    account: &CustomerId,
    access: Access,
) -> Result<Vec<SqlStatement>, StoreError> {
    Ok(match access {
        Access::Assigned { holder } if holders::find(db, &holder)?.is_some() => {
            holders::assign_stmts(account, Some(holder), false)
        }
        // If the restored database lacks the customer login that owns this account, block the
        // account. Its phones could otherwise authenticate as devices alone, bypassing the KYC and
        // guardian limits attached to that login.
        Access::Assigned { .. } | Access::Blocked => holders::assign_stmts(account, None, true),
        Access::Released { person } => {
            let mut statements = holders::assign_stmts(account, None, false);
            if holders::holder_of(db, account)?.is_some() {
                statements.extend(customer_details::assign_stmts(account, person)?);
            }
            statements
        }
    })
}
