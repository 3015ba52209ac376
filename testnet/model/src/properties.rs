//! Properties of the settlement model: invariants that must hold in every state, and cases that
//! some state must reach, to rule out vacuous success.

use crate::book::{Account, Case, Grant, Standing};
use crate::cast::{Author, Entry, Payee};
use crate::rule::Request;
use crate::world::{Bank, Gateway, Lost, Phase, World};
use stateright::Property;

/// Invariant I3: a payer's grants pay out at most their limits plus the bank's double-spend
/// guarantee, which applies once.
pub const SOLVENCY: &str = "I3: grants settle no more than their limits and one guarantee";
/// I4: every currency sums to zero.
pub const CONSERVATION: &str = "I4: every currency sums to zero";
/// Invariant I5: each log entry is paid at most once. Only a debt is paid in parts.
pub const EXACTLY_ONCE: &str = "I5: an entry moves its amount once, or nothing";
/// No account that holds customer money is overdrawn.
pub const COVERED: &str = "no account that holds money is overdrawn";
/// A timely payment settles at once if its payer is honest or it precedes the double spend.
pub const OWED_IS_PAID: &str = "what is owed and came in time is settled at once";
/// The bank pays from its double-spend guarantee only after the claim deadline.
pub const DRAWN_LATE: &str = "the guarantee pays nobody before claims are over";
/// No reserved funds return to a payer before the claim deadline, or during the review of its
/// double spend.
pub const NOTHING_RETURNS: &str = "nothing returns to the payer before claims or a review are over";
/// A final outcome never changes.
pub const STANDS: &str = "a final outcome stands for ever";
/// No response is sent before its outcome is durable.
pub const DURABLE_FIRST: &str = "what is answered is durable";
/// A payer that owes something has no money in its account.
pub const COLLECTED: &str = "a debtor's money is collected at once";
/// After the claim deadline and review, every received entry has a final outcome or is its payer's
/// debt, and no money is reserved or pending.
pub const ALL_DECIDED: &str = "nothing is left open when claims and review are over";

/// Returns all invariants and reachability checks.
pub fn all() -> Vec<Property<Bank>> {
    let mut all = laws();
    all.extend(cases());
    // `Draw` models only two payout orders, so check this assumption. It is not a rule of the bank.
    all.push(Property::always("at most two entries are contested", |_, world: &World| {
        contested(world).len() <= 2
    }));
    all
}

/// Returns the invariants, which must hold in every state.
pub fn laws() -> Vec<Property<Bank>> {
    vec![
        Property::always(SOLVENCY, |_, world: &World| {
            Author::ALL.into_iter().all(|author| total_paid(world, author) <= author.most())
        }),
        Property::always(CONSERVATION, |_, world: &World| {
            let balance = |currency| {
                Account::ALL.into_iter().map(move |it| world.book.balance(currency, it)).sum::<i8>()
            };
            Author::ALL.into_iter().all(|currency| balance(currency) == 0)
        }),
        Property::always(EXACTLY_ONCE, |_, world: &World| {
            let once = |entry: Entry| match world.book.standing(entry) {
                Standing::Settled | Standing::Provisional { .. } => {
                    world.book.moved(entry) == entry.amount()
                }
                Standing::Owed => (0..entry.amount()).contains(&world.book.moved(entry)),
                _ => world.book.moved(entry) == 0,
            };
            Entry::ALL.into_iter().all(once)
        }),
        Property::always(COVERED, |_, world: &World| {
            Author::ALL.into_iter().all(|currency| {
                let overdrawn = |it: &Account| world.book.balance(currency, *it) < 0;
                !Account::ALL.iter().filter(|it| it.holds_money()).any(overdrawn)
            })
        }),
        Property::always(OWED_IS_PAID, |_, world: &World| {
            let mut owed = Entry::ALL.into_iter().filter(|entry| entry.is_owed());
            owed.all(|entry| match world.book.standing(entry) {
                Standing::Absent | Standing::Settled => true,
                Standing::Held | Standing::Owed => {
                    entry.author() != Author::Honest && world.gateways.iter().any(|it| it.late)
                }
                Standing::Contested | Standing::Provisional { .. } | Standing::Uncovered => false,
            })
        }),
        Property::always(DRAWN_LATE, |_, world: &World| {
            Author::ALL.into_iter().all(|author| {
                let drawn = world.book.balance(author, Account::Receivable) != 0;
                world.book.claims_ended(author) || !drawn
            })
        }),
        Property::always(NOTHING_RETURNS, |_, world: &World| {
            Author::ALL.into_iter().all(|author| {
                let charged: i8 = author.entries().map(|entry| world.book.charged(entry)).sum();
                let returned = world.book.balance(author, Account::Payer) + charged;
                // A double spend that was found only after the claim deadline keeps no reserve.
                let is_kept =
                    world.book.lowest(author).is_some() && world.book.case(author) == Case::Open;
                returned == 0 || world.book.has_ended(author, Grant::Spending) && !is_kept
            })
        }),
        Property::always(COLLECTED, |_, World { book, .. }: &World| {
            Author::ALL.into_iter().all(|author| {
                let debts = book.debts(author).into_iter().map(|debt| book.outstanding(debt));
                let owed = debts.sum::<i8>() + book.guarantee_claim(author);
                owed == 0 || book.balance(author, Account::Payer) == 0
            })
        }),
        Property::always(STANDS, |_, world: &World| !world.book.overturned()),
        Property::always(DURABLE_FIRST, |_, world: &World| {
            world.gateways.iter().all(|gateway| match gateway.phase {
                Phase::Answering { entry, answer, .. } => {
                    let standing = world.book.standing(entry);
                    standing != Standing::Absent && (standing == answer || !answer.is_final())
                }
                _ => true,
            })
        }),
        Property::always(ALL_DECIDED, |_, world: &World| {
            Author::ALL.into_iter().filter(|author| is_over(world, *author)).all(|author| {
                let open =
                    |it: Standing| matches!(it, Standing::Contested | Standing::Provisional { .. });
                let waits = [
                    Account::Reserve,
                    Account::Spare,
                    Account::Pending(Payee::First),
                    Account::Pending(Payee::Second),
                ];
                world.book.standing_so(author, open).is_empty()
                    && waits.iter().all(|it| world.book.balance(author, *it) == 0)
            })
        }),
    ]
}

/// Returns the cases that at least one state must reach.
pub fn cases() -> Vec<Property<Bank>> {
    use Entry::{Below, Honest, Part, Rest, Whole};
    vec![
        Property::sometimes(
            "an entry settles while the one before it is missing",
            |_, world: &World| {
                has_status(world, Rest, Standing::Settled)
                    && has_status(world, Part, Standing::Absent)
            },
        ),
        Property::sometimes(
            "one entry is at both gateways and durable at none",
            |_, world: &World| {
                let both = world.gateways.each_ref().map(unwritten_entry);
                both[0].is_some() && both[0] == both[1]
            },
        ),
        Property::sometimes(
            "the two branches are at the two gateways at once",
            |_, world: &World| {
                world.gateways.each_ref().map(unwritten_entry) == [Some(Whole), Some(Part)]
            },
        ),
        Property::sometimes("a gateway is overtaken", |_, world: &World| {
            world.gateways.iter().any(|it| it.phase == Phase::Overtaken)
        }),
        Property::sometimes(
            "what a crash lost settles at the other gateway",
            |_, world: &World| {
                world.gateways.iter().any(|it| match it.phase {
                    Phase::Down { lost: Lost::Intake(lost) } => {
                        has_status(world, lost, Standing::Settled)
                    }
                    _ => false,
                })
            },
        ),
        Property::sometimes(
            "an answer lost in a crash is repeated from the record",
            |_, world: &World| {
                world.gateways.iter().any(|it| match it.phase {
                    Phase::Down { lost: Lost::Answer(lost) } => {
                        let repeats = |it: &Gateway| {
                            matches!(it.phase,
                            Phase::Answering { entry, repeated: true, .. } if entry == lost)
                        };
                        world.gateways.iter().any(repeats)
                    }
                    _ => false,
                })
            },
        ),
        Property::sometimes(
            "claims are over at one gateway and go on at the other",
            |_, world: &World| world.gateways[0].late && !world.gateways[1].late && ended(world),
        ),
        Property::sometimes(
            "the whole branch is paid and the other contested",
            |_, world: &World| {
                has_status(world, Whole, Standing::Settled) && contested(world) == [Part, Rest]
            },
        ),
        Property::sometimes(
            "the other branch is paid and the whole one contested",
            |_, world: &World| {
                let paid = has_status(world, Part, Standing::Settled)
                    && has_status(world, Rest, Standing::Settled);
                paid && contested(world) == [Whole]
            },
        ),
        Property::sometimes(
            "what is below is paid out of what was set aside for it",
            |_, world: &World| {
                let contested = contested(world) == [Part] || contested(world) == [Whole];
                contested && has_status(world, Below, Standing::Settled) && !ended(world)
            },
        ),
        Property::sometimes(
            "limits and guarantee are paid out to the last unit",
            |_, world: &World| total_paid(world, Author::Equivocator) == Author::Equivocator.most(),
        ),
        Property::sometimes("the draw pays the first and leaves the second", |_, world: &World| {
            has_status(world, Rest, Standing::Contested)
                && has_status(
                    world,
                    Part,
                    Standing::Provisional { from_spare: 1, from_guarantee: 1 },
                )
        }),
        Property::sometimes("the draw pays the second and leaves the first", |_, world: &World| {
            has_status(world, Part, Standing::Contested)
                && has_status(
                    world,
                    Rest,
                    Standing::Provisional { from_spare: 1, from_guarantee: 0 },
                )
        }),
        Property::sometimes("a late entry settles from its payer's account", |_, world: &World| {
            has_status(world, Honest, Standing::Settled) && world.book.charged(Honest) > 0
        }),
        Property::sometimes("money is set aside for a late double spend", |_, world: &World| {
            has_status(world, Whole, Standing::Held) && world.book.charged(Whole) > 0
        }),
        Property::sometimes("a charged debt is paid in part", |_, world: &World| {
            has_status(world, Whole, Standing::Owed) && world.book.moved(Whole) > 0
        }),
        Property::sometimes("a review closes before claims are over", |_, world: &World| {
            closed(world) && !ended(world)
        }),
        Property::sometimes("a late entry follows the closed review", |_, world: &World| {
            closed(world) && has_status(world, Rest, Standing::Held)
        }),
        Property::sometimes(
            "a contradiction that came too late opens a case only",
            |_, world: &World| {
                let author = Author::Equivocator;
                world.book.case(author) != Case::None && world.book.lowest(author).is_none()
            },
        ),
        Property::sometimes("a review closes for a payee", |_, world: &World| {
            let settled = has_status(world, Whole, Standing::Settled)
                && has_status(world, Rest, Standing::Settled);
            settled && closed(world)
        }),
        Property::sometimes("a review closes against a payee", |_, world: &World| {
            let taken_back = has_status(world, Part, Standing::Uncovered)
                && has_status(world, Rest, Standing::Uncovered)
                && world.book.balance(Author::Equivocator, Account::Payer) > 0;
            taken_back && closed(world)
        }),
        Property::sometimes("what a review denies one payee pays another", |_, world: &World| {
            let (part, rest) = (world.book.standing(Part), world.book.standing(Rest));
            let paid = [
                (Standing::Uncovered, Standing::Settled),
                (Standing::Settled, Standing::Uncovered),
            ];
            let whole = has_status(world, Below, Standing::Settled)
                && has_status(world, Whole, Standing::Settled);
            whole && closed(world) && paid.contains(&(part, rest))
        }),
        Property::sometimes("a payer gets back what nobody claimed", |_, world: &World| {
            world.book.balance(Author::Honest, Account::Payer) == Author::Honest.limit()
        }),
    ]
}

fn has_status(world: &World, entry: Entry, standing: Standing) -> bool {
    world.book.standing(entry) == standing
}

/// Returns the total paid under a payer's grants, including payouts from the bank's double-spend
/// guarantee.
fn total_paid(world: &World, author: Author) -> i8 {
    author.entries().map(|entry| world.book.moved(entry)).sum()
}

fn contested(world: &World) -> Vec<Entry> {
    world.book.standing_so(Author::Equivocator, |it| it == Standing::Contested)
}

fn ended(world: &World) -> bool {
    world.book.claims_ended(Author::Equivocator)
}

fn closed(world: &World) -> bool {
    world.book.case(Author::Equivocator) == Case::Closed
}

/// Whether the payer's claim deadline has passed and no double-spend review is open.
fn is_over(world: &World, author: Author) -> bool {
    world.book.claims_ended(author) && world.book.case(author) != Case::Open
}

/// Returns the entry that a gateway has decided but not yet written.
fn unwritten_entry(gateway: &Gateway) -> Option<Entry> {
    match gateway.phase {
        Phase::Holding { request: Request::Submit(entry), .. } => Some(entry),
        _ => None,
    }
}
