//! Copies the state that journal format 1 kept only in the customer database, such as pauses and
//! account closures, into the journal as recovery records.

use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::projection::catch_up;
use hundi_gateway_service::safety::recovery_records::tills::till_facts;
use hundi_gateway_service::safety::recovery_records::{
    Access, Fact, flush_outbox, opaque_staff_id,
};
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::guardians::{self, Link};
use hundi_gateway_storage::db::projection::VERSIONS;
use hundi_gateway_storage::db::{
    Database, compat, customer_details, erase, holders, kill_switches, notes, payments, staff,
    tills,
};
use hundi_gateway_storage::journal::StoreError;
use hundi_journal::account::CustomerId;
use hundi_journal::input::Input;
use hundi_ledger::codec;

/// The maximum number of records per journal commit.
const BATCH_MAX: usize = 1_000;

/// Copies state that must survive a database restore into the journal. Repeating this is harmless,
/// because record IDs are content hashes. Other gateways may keep running: imported records have
/// timestamp zero, so any change that they record takes precedence.
pub(super) async fn import(app: &Service) -> Result<(), Problem> {
    flush_outbox(app).await?;
    catch_up(app).await?;
    let mut facts = app.with_db(customer_facts).await?;
    for member in app.with_db(staff::all).await? {
        let id = opaque_staff_id(app, &member.login).await?;
        facts.push(Fact::Staff { member: id, role: member.role, ended: member.ended });
    }
    let open = app.with_db(tills::all_open).await?;
    for held in app.with_db(tills::all_closed).await?.into_iter().chain(open) {
        let till: CustomerId = parse(&held.till, "till")?;
        facts.extend(till_facts(app, &held).await?);
        let cash = app.with_db(move |db| tills::cash_references(db, &till.0)).await?;
        facts.extend(cash.into_iter().map(|reference| Fact::TillCash { till, reference }));
        if facts.len() >= BATCH_MAX {
            append(app, &std::mem::take(&mut facts)).await?;
        }
    }
    append(app, &facts).await?;
    import_tokens(app).await?;
    import_refund_keys(app).await?;
    catch_up(app).await
}

async fn import_refund_keys(app: &Service) -> Result<(), Problem> {
    let mut after = Some([0; 16]);
    while let Some(key) = after {
        let page = app.with_db(move |db| payments::refund_keys(db, key)).await?;
        after = page.last().map(|it| it.key);
        append(app, &page.into_iter().map(Fact::RefundKey).collect::<Vec<_>>()).await?;
    }
    Ok(())
}

async fn import_tokens(app: &Service) -> Result<(), Problem> {
    let mut after = Some(Vec::new());
    while let Some(id) = after {
        let page = app.with_db(move |db| {
            let (mut ids, tokens): (Vec<_>, Vec<_>) =
                compat::TOKENS.after(db, &id)?.into_iter().unzip();
            let mut facts = Fact::for_issued_tokens(&tokens);
            for compat::Token { id, account, made, reported, is_taken, .. } in tokens {
                let account = CustomerId(account);
                let until = compat::profile(db, &account)?.revoked;
                facts.extend((made <= until).then_some(Fact::TokensRevoked { account, until }));
                // A spent offline payment token also needs a `TokenSpent` record: replaying
                // `TokensIssued` would not update a token that a restored backup lists as unspent.
                facts.extend((reported.is_some() || is_taken).then_some(Fact::TokenSpent {
                    id,
                    reported,
                    is_taken,
                }));
            }
            Ok((ids.pop(), facts))
        });
        let (last, facts) = page.await?;
        append(app, &facts).await?;
        after = last;
    }
    Ok(())
}

fn customer_facts(db: &dyn Database) -> Result<Vec<Fact>, StoreError> {
    let mut facts = Vec::new();
    for (account, pause) in customer_details::all_paused(db)? {
        facts.push(Fact::Pause { account, pause: Some(pause) });
    }
    for it in kill_switches::all(db)? {
        facts.push(Fact::Switch { way: it.way, group: it.group, off_since: Some(it.since) });
    }
    for (account, at) in notes::all_closed(db)? {
        facts.push(Fact::Closed { account, at });
        facts.extend(erase::is_erased(db, &account)?.then_some(Fact::Erased { account }));
    }
    for account in holders::revoked_accounts(db)? {
        facts.push(Fact::Access { account, access: Access::Blocked });
    }
    for (Link { ward, guardian, allowance }, at) in guardians::all(db)? {
        facts.push(Fact::Guardian { ward, guardian: Some(guardian), at });
        facts.push(Fact::Allowance { ward, guardian, allowance });
    }
    Ok(facts)
}

/// Appends imported recovery records to the journal. Skips any setting, such as an account's pause,
/// that the journal already records.
async fn append(app: &Service, facts: &[Fact]) -> Result<(), Problem> {
    for batch in facts.chunks(BATCH_MAX) {
        let batch = batch.to_vec();
        let inputs = app.with_db(move |db| {
            let mut inputs = Vec::new();
            for fact in batch {
                if fact.subject().map_or(Ok(None), |it| VERSIONS.get(db, &it))?.is_none() {
                    let hash =
                        blake3::derive_key("hundi 2026 imported fact", &codec::encode(&fact));
                    inputs.push(Input::Note(fact.encode(std::array::from_fn(|at| hash[at]), 0)));
                }
            }
            Ok(inputs)
        });
        app.bank.handle(inputs.await?).await?;
    }
    Ok(())
}
