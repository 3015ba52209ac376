//! Deliberate bugs in the model bank. Each violates a property, which shows that the property is
//! not vacuous.

/// A deliberate bug in the model bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Bug {
    /// A decision is written even if the journal changed after it was read.
    WritesWhatWasOvertaken,
    /// A gateway checks an entry for conflicts only with the entries that it received itself.
    KeepsConflictsToItself,
    /// A resubmitted entry is processed again instead of getting its stored outcome.
    ForgetsVerdicts,
    /// A double-spent entry is paid from the bank's guarantee before the claim deadline.
    DrawsBeforeClaimsEnd,
    /// Each double-spent payment may use the bank's whole guarantee, regardless of earlier payouts.
    GuaranteesEachPayment,
    /// No funds are set aside for the payments that precede a double spend.
    SetsNothingAside,
    /// A crash may leave half of an atomic write in the journal.
    TearsUnits,
    /// A response is sent before its journal write is durable.
    AnswersFirst,
    /// The remaining reserves are released before the double-spend review closes.
    ReleasesUnderReview,
    /// A double-spend review closes without paying or charging the unpaid entries.
    LeavesWhoWaits,
    /// A gateway trusts its own clock even if the journal says that the claim deadline has passed.
    TrustsItsOwnClock,
    /// A payer keeps the money in its account despite its debts.
    CollectsNothing,
}

impl Bug {
    /// All bugs.
    pub const ALL: [Self; 12] = [
        Self::WritesWhatWasOvertaken,
        Self::KeepsConflictsToItself,
        Self::ForgetsVerdicts,
        Self::DrawsBeforeClaimsEnd,
        Self::GuaranteesEachPayment,
        Self::SetsNothingAside,
        Self::TearsUnits,
        Self::AnswersFirst,
        Self::ReleasesUnderReview,
        Self::LeavesWhoWaits,
        Self::TrustsItsOwnClock,
        Self::CollectsNothing,
    ];
}
