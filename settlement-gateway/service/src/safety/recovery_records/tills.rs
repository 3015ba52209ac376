//! Recovery records for tills (tellers' cash drawers), which rebuild them from the journal after a
//! database restore. Opaque IDs replace staff logins, because the journal cannot be erased.

use super::{Fact, opaque_staff_id};
use crate::error::Problem;
use crate::{Service, parse};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_storage::db::rows::SqlStatement;
use hundi_gateway_storage::db::tills::Till;
use hundi_gateway_storage::db::{Database, staff, tills};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::dto::cash::Count;
use hundi_journal::account::CustomerId;

/// A snapshot of a teller's till, taken when it is opened or when its cash is counted at closing.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct TillFact {
    till: CustomerId,
    teller: [u8; 16],
    currency: String,
    opened: u64,
    float_minor: u64,
    in_minor: u64,
    out_minor: u64,
    expected_minor: i64,
    count: Option<CountFact>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct CountFact {
    at: u64,
    by: [u8; 16],
    change_request: CustomerId,
    counted_minor: u64,
    difference_minor: i64,
}

/// Builds the records that restore a till's current state, excluding its cash transactions.
pub async fn till_facts(app: &Service, held: &Till) -> Result<Vec<Fact>, Problem> {
    let Till { opened, float_minor, in_minor, out_minor, expected_minor, .. } = *held;
    let (till, teller) = (parse(&held.till, "till")?, opaque_staff_id(app, &held.teller).await?);
    let (mut count, mut facts) = (None, Vec::new());
    if let Some(held) = &held.count {
        let Count { at, counted_minor, difference_minor, .. } = *held;
        let (by, request) = (opaque_staff_id(app, &held.by).await?, parse(&held.deed, "deed")?);
        count =
            Some(CountFact { at, by, change_request: request, counted_minor, difference_minor });
        for it in &held.explained {
            let request = parse(&it.deed, "deed")?;
            facts.push(Fact::TillExplained {
                till,
                deed: request,
                at: it.at,
                change_minor: it.change_minor,
            });
        }
    }
    let currency = held.currency.clone();
    let fact = TillFact {
        till,
        teller,
        currency,
        opened,
        float_minor,
        in_minor,
        out_minor,
        expected_minor,
        count,
    };
    facts.insert(0, Fact::Till(fact));
    Ok(facts)
}

impl TillFact {
    pub(super) fn statements(&self, db: &dyn Database) -> Result<Vec<SqlStatement>, StoreError> {
        let Self { opened, float_minor, in_minor, out_minor, expected_minor, .. } = *self;
        let till = self.till.to_string();
        let login =
            |id| staff::login_of(db, &id).map(|it| it.unwrap_or_else(|| tills::unassigned(&till)));
        let count = self.count.map(
            |CountFact { at, by, change_request: request, counted_minor, difference_minor }| {
                let (request, explained) = (request.to_string(), Vec::new());
                login(by).map(|by| Count {
                    at,
                    by,
                    deed: request,
                    counted_minor,
                    difference_minor,
                    explained,
                })
            },
        );
        let (teller, currency, count) =
            (login(self.teller)?, self.currency.clone(), count.transpose()?);
        let till = Till {
            till,
            teller,
            currency,
            opened,
            float_minor,
            in_minor,
            out_minor,
            expected_minor,
            count,
        };
        tills::restore_stmts(db, till)
    }
}
