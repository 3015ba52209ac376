//! Engine-level link messages: payment offers, replies and proofs of key possession. Tags 1 to 15
//! are reserved for sync sessions.
//!
//! Mailbox messages, and the bundles that phones carry to the bank, pass only between a web wallet
//! and a village hub. Tag 27 goes only to a peer at which villages (local replication groups)
//! apply, tag 28 only to one that routes between banks, and tag 29 only to one that supports mail.

pub(crate) mod interbank;

use crate::limits::{MESSAGE_BYTES_MAX, WATCHED_PER_MESSAGE_MAX};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec::{self, DecodeError, List};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, Serial, Signature};
use hundi_ledger::limits::{ITEM_BYTES_MAX, PAYMENT_PARTS_MAX};
use hundi_ledger::offer::Offer;
use hundi_ledger::seal::card::SEALED_BYTES;
use hundi_ledger::verdict::payee::DeferReason;
use interbank::InterbankMessage;

pub(crate) const TAG_OFFER: u8 = 16;
const TAG_REPLY: u8 = 17;
const TAG_PROVE: u8 = 18;
const TAG_POST: u8 = 19;
const TAG_ANSWERED: u8 = 20;
pub(crate) const TAG_PARCEL_ITEM: u8 = 21;
pub(crate) const TAG_PARCEL_END: u8 = 22;
const TAG_WATCH: u8 = 23;
const TAG_GATEWAY_PROOF: u8 = 24;
const TAG_CARD: u8 = 25;
const TAG_RESTORED: u8 = 26;
const TAG_VILLAGE: u8 = 27;
const TAG_INTERBANK: u8 = 28;
pub(crate) const TAG_MAIL: u8 = 29;
const TAG_OFFERS: u8 = 30;
const TAG_REPLIES: u8 = 31;

/// The tag of a sync session's opening message.
pub(crate) const TAG_SYNC_OPEN: u8 = 1;
/// The tag of a sync session's extended opening message.
pub(crate) const TAG_SYNC_OPEN_MORE: u8 = 2;
/// The highest tag reserved for sync sessions.
pub(crate) const TAG_SYNC_LAST: u8 = 15;

/// A payee's reply to a payment offer.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) enum Reply {
    /// The payee's final acceptance or refusal: a signed receipt, as an encoded item.
    Receipt(List<u8, ITEM_BYTES_MAX>),
    /// The payee cannot accept or refuse the payment yet, for the given reason.
    NotNow { entry: Hash, reason: DeferReason },
}

/// Proof that the sender holds an author's signing key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct KeyProof {
    pub(crate) author: AuthorId,
    pub(crate) signature: Signature,
}

/// A payee's message that tells a village hub which payment it has accepted or refused. The hub
/// cannot tell that from the encrypted receipt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct PaymentAck {
    pub(crate) payer: AuthorId,
    pub(crate) entry: Hash,
    pub(crate) sequence: u32,
    /// The receipt's id, or `None` if the bank processed the payment before the payee saw it.
    pub(crate) receipt: Option<Hash>,
    pub(crate) is_refusal: bool,
}

/// A subscription to one author's grants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Watched {
    pub(crate) author: AuthorId,
    /// The highest grant serial number that the sender holds, or `None` if it lacks even the
    /// author's first (enrolment) grant.
    pub(crate) held: Option<Serial>,
}

/// Proof that the sender holds a bank's settlement key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct GatewayProof {
    pub(crate) bank: BankNumber,
    pub(crate) certificate: u16,
    pub(crate) signature: Signature,
}

/// A message that moves [mail](hundi_ledger::mail).
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) enum MailMessage {
    /// One piece of mail.
    Post(List<u8, ITEM_BYTES_MAX>),
    /// The sender has stored its notice of this page and rank, so the carrier can delete it.
    Received { page: u8, rank: (u32, u64) },
    /// The sender is a courier and asks a box for its dispatches, or is a box and asks for all mail.
    Collect { is_box: bool },
    /// The sender has more mail, which it sends after `Continue`.
    More,
    /// The answer to `More`.
    Continue,
    /// The parcel that ends next has a further part, which starts at this cursor.
    NextPart(u32),
}

#[allow(clippy::large_enum_variant)] // Short-lived.
pub(crate) enum Message {
    Offer(Offer),
    Reply(Reply),
    Prove(KeyProof),
    /// A payment offer addressed to `payee`.
    Post {
        payee: AuthorId,
        offer: Offer,
    },
    Answered(PaymentAck),
    /// One item of a bundle that a phone carries from a village hub to the bank, or of the bank's
    /// response that it carries back.
    ParcelItem(List<u8, ITEM_BYTES_MAX>),
    /// Marks the end of a series of `ParcelItem` messages. From a hub, it has the number of
    /// payments among them. From a phone, it has the cursor of the part that the phone asks for.
    ParcelEnd(u32),
    Watch(List<Watched, WATCHED_PER_MESSAGE_MAX>),
    GatewayProof(GatewayProof),
    /// A payer's encrypted, bank-signed name. `party` is the payee when a web wallet sends it, and
    /// the payer when a hub forwards it.
    Card {
        party: AuthorId,
        sealed: [u8; SEALED_BYTES],
    },
    /// The gateway's bank was restored from a backup at this Unix time.
    Restored {
        at: u32,
    },
    /// The id of the sender's village (local replication group), or zeros if it has none.
    Village([u8; 8]),
    Interbank(InterbankMessage),
    Mail(MailMessage),
    /// All parts of a payment, for a payment link, which carries one message each way.
    Offers(List<Offer, PAYMENT_PARTS_MAX>),
    /// The answer to `Offers`.
    Replies(List<Reply, PAYMENT_PARTS_MAX>),
}

impl Message {
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let (tag, rest) = bytes.split_first().ok_or(DecodeError::NotCanonical)?;
        Ok(match *tag {
            TAG_OFFER => Message::Offer(Offer::decode(rest)?),
            TAG_REPLY => Message::Reply(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            TAG_PROVE => Message::Prove(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            TAG_POST => {
                let (payee, offer) = codec::decode(rest, MESSAGE_BYTES_MAX)?;
                Message::Post { payee, offer }
            }
            TAG_ANSWERED => Message::Answered(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            TAG_PARCEL_ITEM => Message::ParcelItem(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            TAG_PARCEL_END => Message::ParcelEnd(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            TAG_WATCH => Message::Watch(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            TAG_GATEWAY_PROOF => Message::GatewayProof(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            TAG_CARD => {
                let (party, sealed) = codec::decode(rest, MESSAGE_BYTES_MAX)?;
                Message::Card { party, sealed }
            }
            TAG_RESTORED => Message::Restored { at: codec::decode(rest, MESSAGE_BYTES_MAX)? },
            TAG_VILLAGE => Message::Village(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            TAG_INTERBANK => Message::Interbank(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            TAG_MAIL => Message::Mail(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            TAG_OFFERS => Message::Offers(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            TAG_REPLIES => Message::Replies(codec::decode(rest, MESSAGE_BYTES_MAX)?),
            other => return Err(DecodeError::Tag(other)),
        })
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let (tag, rest) = match self {
            Message::Offer(offer) => (TAG_OFFER, offer.encode()),
            Message::Reply(reply) => (TAG_REPLY, codec::encode(reply)),
            Message::Prove(prove) => (TAG_PROVE, codec::encode(prove)),
            Message::Post { payee, offer } => (TAG_POST, codec::encode(&(payee, offer))),
            Message::Answered(said) => (TAG_ANSWERED, codec::encode(said)),
            Message::ParcelItem(item) => (TAG_PARCEL_ITEM, codec::encode(item)),
            Message::ParcelEnd(number) => (TAG_PARCEL_END, codec::encode(number)),
            Message::Watch(watched) => (TAG_WATCH, codec::encode(watched)),
            Message::GatewayProof(proof) => (TAG_GATEWAY_PROOF, codec::encode(proof)),
            Message::Card { party, sealed } => (TAG_CARD, codec::encode(&(party, sealed))),
            Message::Restored { at } => (TAG_RESTORED, codec::encode(at)),
            Message::Village(id) => (TAG_VILLAGE, codec::encode(id)),
            Message::Interbank(message) => (TAG_INTERBANK, codec::encode(message)),
            Message::Mail(message) => (TAG_MAIL, codec::encode(message)),
            Message::Offers(offers) => (TAG_OFFERS, codec::encode(offers)),
            Message::Replies(replies) => (TAG_REPLIES, codec::encode(replies)),
        };
        let mut bytes = alloc::vec![tag];
        bytes.extend_from_slice(&rest);
        bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_ledger::id::PublicKey;

    #[test]
    fn truncated_or_padded_messages_are_rejected() {
        let author = AuthorId { bank: BankNumber(1), key: PublicKey([2; 32]) };
        let watched = alloc::vec![Watched { author, held: Some(Serial(3)) }; 2];
        let proof =
            GatewayProof { bank: author.bank, certificate: 1, signature: Signature([4; 64]) };
        for message in [
            Message::Watch(List::new(watched).unwrap()),
            Message::GatewayProof(proof),
            Message::Restored { at: 6 },
            Message::Village([7; 8]),
            Message::Mail(MailMessage::Received { page: 1, rank: (2, 3) }),
            Message::Interbank(InterbankMessage::ReceiptStored {
                signer: author,
                id: Hash([8; 32]),
            }),
            Message::Card { party: author, sealed: [5; SEALED_BYTES] },
        ] {
            let bytes = message.encode();
            assert_eq!(Message::decode(&bytes).unwrap().encode(), bytes);
            assert!((0..bytes.len()).all(|end| Message::decode(&bytes[..end]).is_err()));
            assert!(Message::decode(&[&bytes[..], &[0]].concat()).is_err());
        }
    }

    #[test]
    fn oversized_grant_subscription_is_rejected() {
        const TOO_MANY: usize = WATCHED_PER_MESSAGE_MAX + 1;
        let author = AuthorId { bank: BankNumber(1), key: PublicKey([2; 32]) };
        let watched = alloc::vec![Watched { author, held: None }; TOO_MANY];
        let list = codec::encode(&List::<_, TOO_MANY>::new(watched).unwrap());
        assert!(Message::decode(&[&[TAG_WATCH], &list[..]].concat()).is_err());
    }
}
