//! The stored form of an entry's decrypted content. Journal format 14 adds the last two variants.

use crate::sale::{Part, Split};
use crate::state::EntryContent;
use borsh::io::{Read, Result, Write};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{AuthorId, Hash, RequestId};
use hundi_ledger::money::Amount;

#[derive(BorshSerialize, BorshDeserialize)]
enum Stored {
    Payment(AuthorId, RequestId),
    Refund(AuthorId, Hash, Amount),
    Whole(AuthorId, RequestId),
    Part(AuthorId, RequestId, Part),
}

impl BorshSerialize for EntryContent {
    fn serialize<W: Write>(&self, writer: &mut W) -> Result<()> {
        let stored = match *self {
            Self::Payment { payee, request, split } => match split {
                Split::Unrecorded => Stored::Payment(payee, request),
                Split::Whole => Stored::Whole(payee, request),
                Split::Part(part) => Stored::Part(payee, request, part),
            },
            Self::Refund { payee, original, sum } => Stored::Refund(payee, original, sum),
        };
        stored.serialize(writer)
    }
}

impl BorshDeserialize for EntryContent {
    fn deserialize_reader<R: Read>(reader: &mut R) -> Result<Self> {
        let (payee, request, split) = match Stored::deserialize_reader(reader)? {
            Stored::Payment(payee, request) => (payee, request, Split::Unrecorded),
            Stored::Whole(payee, request) => (payee, request, Split::Whole),
            Stored::Part(payee, request, part) => (payee, request, Split::Part(part)),
            Stored::Refund(payee, original, sum) => {
                return Ok(Self::Refund { payee, original, sum });
            }
        };
        Ok(Self::Payment { payee, request, split })
    }
}
