//! The error codes of the HTTP APIs. A variant's name in kebab case is its code, which is stable.
//! Its doc comment is its entry in `docs/reference/errors.md`.

/// The machine-readable cause of an API error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display, strum::IntoStaticStr)]
#[cfg_attr(test, derive(strum::EnumMessage, strum::VariantArray))]
#[strum(serialize_all = "kebab-case")]
pub enum ErrorCode {
    /// The amount is above the rail's maximum, which is in `params.limit_minor`.
    AboveMaximum,
    /// The account cannot pay online until the bank unblocks it.
    AccountBlocked,
    /// An alias's end date must be within the next ten years.
    AliasDate,
    /// The alias was revoked or replaced. Ask its owner for a new one.
    AliasEnded,
    /// The alias has expired. Ask its owner for a new one.
    AliasExpired,
    /// The alias has ended or was rotated too often. Create a new one.
    AliasFinal,
    /// The handle has the wrong length or characters.
    AliasHandle,
    /// The scope `shop` needs a payer whom the bank has verified as a shop.
    AliasNotShop,
    /// A single-use alias takes only a direct payment.
    AliasOnce,
    /// The alias belongs to another bank. Ask its owner for a payment code.
    AliasOtherBank,
    /// The alias's scope does not allow this payer or this use.
    AliasScope,
    /// The handle is in use, or was used before.
    AliasTaken,
    /// The single-use alias has had its payment.
    AliasUsed,
    /// Several accounts have this number. Use the account's ID.
    AmbiguousAccount,
    /// The amount is missing, zero or inconsistent with the items.
    Amount,
    /// The amount exceeds the largest that the bank can store.
    AmountTooLarge,
    /// A required answer is missing, or an answer is too long or contains control characters.
    Answers,
    /// The payment was already approved. Ask the payee for a refund.
    ApprovalApproved,
    /// The request for approval was cancelled. Nothing was paid.
    ApprovalCancelled,
    /// The request for approval was declined. Nothing was paid.
    ApprovalDeclined,
    /// The request for approval has expired. Nothing was paid.
    ApprovalExpired,
    /// The approved payment failed. Nothing was paid.
    ApprovalFailed,
    /// The application was already approved.
    Approved,
    /// The bank's storage is not responding. Retry.
    Away,
    /// The account number has the wrong length or check digits.
    BadAccountNumber,
    /// The merchant code is malformed, or does not match its account.
    BadCode,
    /// There is no settlement report for this date yet.
    BadDay,
    /// The export format is unknown.
    BadFormat,
    /// The GSTIN is not valid.
    BadGstin,
    /// `limit` is out of range, or the cursor is not from an earlier page.
    BadPage,
    /// The statement period is malformed or too long.
    BadPeriod,
    /// The phone number is not a mobile number that the provider serves.
    BadPhone,
    /// The spending policy is missing or contradicts itself.
    BadPolicy,
    /// The consent's purpose is empty or too long.
    BadPurpose,
    /// The GST rate is unknown.
    BadRate,
    /// The exchange rates cannot be loaded.
    BadRates,
    /// A provider's webhook has an invalid signature.
    BadSignature,
    /// The GST state code is unknown.
    BadState,
    /// A tag is malformed, or the line has too many.
    BadTag,
    /// The consent's duration or history is out of range.
    BadTerms,
    /// An imported account's balance differs from that of an earlier import.
    BalanceChanged,
    /// The bank's books are stopped until staff rebuild or resume them. Retry later.
    BankStopped,
    /// The amount is below the rail's minimum, which is in `params.limit_minor`.
    BelowMinimum,
    /// The date of birth cannot be read.
    Born,
    /// A fraud rule requires a review, but this kind of payment cannot be held.
    CannotWait,
    /// A cash transaction of the till still awaits approval.
    CashWaits,
    /// The merchant category is unknown.
    Category,
    /// The sweep rules would move the same money in a circle.
    Circle,
    /// The gateway's clock has jumped, so it issues no grants for now.
    ClockDoubted,
    /// The amounts or parties of a change request have changed since it was submitted. Ask again.
    ChangedMeanwhile,
    /// The account is closed.
    Closed,
    /// The verification code or merchant code has expired. Ask for a new one.
    CodeExpired,
    /// The code is for one payment, which has been made.
    CodePaid,
    /// The login code was already used. Reload the page for a new one.
    CodeUsed,
    /// The request conflicts with the object's current state. `detail` gives the cause.
    Conflict,
    /// A consent or a request for one is already open with this customer.
    ConsentExists,
    /// The wallet was just replaced, and pays only from its limit until `params.until`.
    CoolingOff,
    /// Somebody else has just corrected the transaction. Reload it.
    CorrectedMeanwhile,
    /// The sandbox's test payers have no account in this currency.
    Currency,
    /// The cursor is not from an earlier page or event.
    Cursor,
    /// API keys cannot read other people's data. Log in as the customer.
    CustomerOnly,
    /// The day's settlement report cannot be rebuilt after a restore.
    DayLost,
    /// The bank declined the payment after review. The money returns to the payer.
    Declined,
    /// A delegate's offline key can only pay offline, within its delegation's limit.
    DelegateKey,
    /// A delegate pays from the owner's account. Omit `from` and `entries`.
    DelegatedAccount,
    /// The description is too long or contains control characters.
    Description,
    /// The bank's integrity policy allows this device no offline limit.
    DeviceRestricted,
    /// The bank has not yet confirmed the six digits that the phone shows.
    Digits,
    /// The discount needs `items`, must be less than their sum, and can have a name of one line.
    Discount,
    /// The offline token was spent twice, and the bank is reviewing the payment.
    Disputed,
    /// The e-mail address is not valid.
    Email,
    /// The e-mail address belongs to another customer.
    EmailTaken,
    /// The offline entries are not hex-encoded as the device returned them.
    Entries,
    /// The event type is unknown.
    EventType,
    /// The bank has switched off currency exchange.
    ExchangeOff,
    /// The expiry is in the past, too far ahead, or given in two ways.
    Expiry,
    /// The export could not be produced. Retry.
    ExportFailed,
    /// The payment was sent to a provider and cannot be cancelled.
    ExternalPayment,
    /// The caller may not do this. `detail` gives the cause.
    Forbidden,
    /// The code is from another payment system. Pay it through a quote.
    ForeignCode,
    /// The account has too little money.
    Funds,
    /// The customer has reached the limit on groups stored at the bank.
    Groups,
    /// Nobody can both have a guardian and be one.
    GuardianChain,
    /// The payment exceeds the daily allowance that the guardian has set.
    GuardianDay,
    /// The payment exceeds the limit per payment that the guardian has set.
    GuardianPayment,
    /// A minor must keep a guardian. Only the bank can replace or remove one.
    GuardianRequired,
    /// The guardian has stopped the ward's payments.
    GuardianStopped,
    /// The customer has a guardian, which rules this out.
    HasGuardian,
    /// The payment is under review. The payee has not received it.
    Held,
    /// The account is the bank's own, and cannot be paid, refunded, closed or given a login or phone.
    HouseAccount,
    /// A request with this `Idempotency-Key` is still running. Retry with the same key.
    InProgress,
    /// The connection ended before the request's body was complete. Retry.
    #[allow(dead_code, reason = "the body reader in `hundi_node` sends it")]
    IncompleteRequest,
    /// The gateway failed, and the outcome is unknown. Retry with the same key.
    InternalError,
    /// The request is malformed. `detail` names the field.
    InvalidRequest,
    /// The invitation has expired. Ask the bank for a new one.
    InvitationOver,
    /// Another phone has used the invitation.
    InvitationTaken,
    /// An order's item is not valid, or there are too many.
    Items,
    /// The device key is already enrolled. Create a new one.
    KeyInUse,
    /// The `Idempotency-Key` was used for a different request. Use a new key.
    KeyUsed,
    /// The customer needs a phone number or an e-mail address to log in.
    LastLogin,
    /// `limit` is out of range, or an offline payment exceeds its limit.
    Limit,
    /// The single-use payment link has had its payment.
    LinkCompleted,
    /// The payment link has expired.
    LinkExpired,
    /// The payment link was deactivated.
    LinkInactive,
    /// The single-use payment link has a payment in progress.
    LinkProcessing,
    /// The login is locked after too many wrong passwords.
    Locked,
    /// The request needs a login in the last 15 minutes, and not by QR code. Log in again.
    LoginAgain,
    /// A delegation or guardianship with this customer already exists.
    MandateExists,
    /// The state of the delegation or guardianship does not allow this. Reload it.
    MandateState,
    /// The account has reached the limit on aliases. Revoke one.
    ManyAliases,
    /// Too many payments await approval. Cancel one, or wait.
    ManyApprovals,
    /// Too many cancelled vouchers have not expired yet.
    ManyCancelled,
    /// Too many wrong short codes were tried. Wait an hour, or scan the QR code.
    ManyCodes,
    /// The customer has reached the limit on contacts. Remove one.
    ManyContacts,
    /// The customer has reached the limit on chosen handles. Use a generated one.
    ManyHandles,
    /// The delegation has used all its offline keys.
    ManyKeys,
    /// Too many invitations are open, or were sent today.
    ManyMandates,
    /// Several contacts have this name. Use a phone number or account number.
    ManyOfName,
    /// Too many problem reports are unanswered. Call the bank.
    ManyReports,
    /// The customer has reached the limit on open vouchers.
    ManyVouchers,
    /// Too many of the account's payments are under review. Nothing was paid.
    ManyWait,
    /// The caller has reached the limit on webhooks. Remove one.
    ManyWebhooks,
    /// The note is too long or contains control characters.
    Memo,
    /// `metadata` has too many keys, or a key or value that is too long.
    Metadata,
    /// The route does not take this HTTP method.
    MethodNotAllowed,
    /// Another contact has this name.
    NameTaken,
    /// A large inter-state sale must be labelled as invoiced before the GSTR-1 export.
    NeedsInvoice,
    /// A fraud rule requires a review. Nothing was paid. Resend with `may_wait`.
    NeedsReview,
    /// The customer's waiting period has not ended.
    NewCustomer,
    /// The confirmation number for resuming the books is missing or wrong.
    NewerBooks,
    /// The account does not exist, or is not the caller's.
    NoAccount,
    /// The alias does not exist, or is not the caller's.
    NoAlias,
    /// The payment approval does not exist, or is not the caller's.
    NoApproval,
    /// No payout bank has this code.
    NoBank,
    /// The payout bank has no account with this number.
    NoBankAccount,
    /// The passkey challenge has expired or was used. Start again.
    NoChallenge,
    /// The text is not a payment code.
    NoCode,
    /// The consent does not exist, or has ended.
    NoConsent,
    /// The line has no single counterparty at this bank. Omit `remember`.
    NoCounterparty,
    /// The device does not exist, or is not the caller's.
    NoDevice,
    /// The weekly digest does not exist, or is not the caller's.
    NoDigest,
    /// The bank does not exchange these currencies.
    NoExchange,
    /// The upload has expired. Upload the file again.
    NoFile,
    /// GSTR-1 needs a GSTIN and a GST rate in the business profile.
    NoGstin,
    /// The split bill does not exist, or the caller has no part in it.
    NoHold,
    /// No interbank settlement instruction has this reference.
    NoInstruction,
    /// The invitation is not valid at this bank.
    NoInvitation,
    /// The request needs an `Idempotency-Key` header of 1 to 255 bytes.
    NoKey,
    /// The customer's risk score allows no offline payments.
    NoLimit,
    /// The statement view has no such line.
    NoLine,
    /// The one-time link has expired, or was used or replaced.
    NoLink,
    /// The bank cannot sell this much of the currency now.
    NoLiquidity,
    /// The password, token or API key is wrong, expired or revoked.
    NoLogin,
    /// The delegation or guardianship does not exist, or is not the caller's.
    NoMandate,
    /// The bank is not listed under `[[members]]` in the rails file.
    NoMember,
    /// The delegation has no offline limit.
    NoOfflineLimit,
    /// The order does not exist, or is not the caller's.
    NoOrder,
    /// Only a payer, the payee or the creator can read or cancel a split bill.
    NoParty,
    /// The passkey is unknown, or was created for another site.
    NoPasskey,
    /// Passkeys do not work at this address. Log in with a password.
    NoPasskeys,
    /// The request needs a login by password or passkey, or the old password is wrong.
    NoPassword,
    /// No payee has this phone number, account number, alias or name.
    NoPayee,
    /// The payer is not an open account in this currency.
    NoPayer,
    /// The payment does not exist, or is not the caller's.
    NoPayment,
    /// The payment link does not exist, or is not the caller's.
    NoPaymentLink,
    /// The bank has no phone number for the customer.
    NoPhone,
    /// No plugin has this name.
    NoPlugin,
    /// No rail has this name, or offers this service.
    NoRail,
    /// The core banking system has no savings account with this number.
    NoSavingsAccount,
    /// The change needs a reason for the audit log.
    NoReason,
    /// Refunds and vouchers have no receipt code.
    NoReceipt,
    /// The redemption does not exist, or is not the caller's.
    NoRedemption,
    /// The refund does not exist, or is not the caller's.
    NoRefund,
    /// The payment request does not exist, or is not the caller's.
    NoRequest,
    /// The sandbox order is not under review.
    NoReview,
    /// The API key lacks a scope or an account that the request needs.
    NoRight,
    /// The airtime service or data plan is unknown.
    NoService,
    /// Only the payee has a share, so there is nothing to collect.
    NoShares,
    /// The voucher sheet does not exist, or is not the caller's.
    NoSheet,
    /// The bank has run out of voucher sheet numbers.
    NoSheetNumber,
    /// The bank does not verify phone numbers by text message.
    NoSms,
    /// No offline test payer has paid the sandbox order.
    NoTestPayment,
    /// The sandbox has not created its demo customers yet.
    NoTestUser,
    /// The till does not exist, is not open, or is not the caller's.
    NoTill,
    /// The offline token is unknown.
    NoToken,
    /// The transaction does not exist, or is not the caller's.
    NoTransaction,
    /// The statement view is unknown.
    NoView,
    /// No voucher of this bank has this code.
    NoVoucher,
    /// The payee has no wallet that could scan a receipt.
    NoWallet,
    /// The caller is not this customer's guardian.
    NoWard,
    /// The webhook does not exist, or is not the caller's.
    NoWebhook,
    /// The savings account takes only multiples of `params.limit_minor`.
    NotAMultiple,
    /// Only a sandbox's clock can be advanced.
    NotASandbox,
    /// The caller's role or daily limit does not allow this.
    NotAllowed,
    /// The account has no linked savings account.
    NotLinked,
    /// The payment was not captured. Cancel its order instead.
    NotCaptured,
    /// The route or object does not exist.
    NotFound,
    /// Only a frozen hold can be voided.
    NotFrozen,
    /// Only the owner of the statements can grant the consent.
    NotOwner,
    /// Only the payee can refund a payment.
    NotPayee,
    /// The payment is not completed, or its rail did not pay the refund.
    NotRefundable,
    /// The held payment expired or was withdrawn. Pay again with a new key.
    NotReleased,
    /// The bank cannot save its recovery copy. Retry.
    NotSaved,
    /// Only the delegate or the minor can do this.
    NotSpender,
    /// Only the account's owner or the guardian can do this.
    NotSupervisor,
    /// An external payment can be resolved only while it is under review.
    NotUnderReview,
    /// The offline payment cannot be posted yet, or the merchant code is not valid yet. Try later.
    NotYet,
    /// An offline payment is refunded through its order, or by the phone that received it unless that is lost.
    OfflinePayment,
    /// A sweep rule needs two accounts of the same customer.
    OneAccount,
    /// The order is authorized. Capture or cancel it first.
    OrderAuthorized,
    /// Other requests are changing the order. Retry.
    OrderBusy,
    /// The order was cancelled.
    OrderCancelled,
    /// The code belongs to an order. Pay the order instead.
    OrderCode,
    /// The order has expired.
    OrderExpired,
    /// The order is already paid.
    OrderPaid,
    /// The order has a payment that the bank is still processing.
    OrderProcessing,
    /// The order has not been paid.
    OrderUnpaid,
    /// The code or service has a fixed amount, which differs from the request's.
    OtherAmount,
    /// The code or payment is from another bank.
    OtherBank,
    /// The accounts are in different currencies.
    OtherCurrency,
    /// The offline payment was made for another order.
    OtherOrder,
    /// A gateway of an older release is connected. Stop it before upgrading.
    OutdatedGateways,
    /// The bank did not review the offline payment within 30 days.
    Overdue,
    /// Both accounts belong to the same person.
    OwnAccount,
    /// Staff cannot approve their own change request.
    OwnDeed,
    /// The customer has already paid this code.
    PaidBefore,
    /// Payments from the account are paused.
    Paused,
    /// The bank has paused the account, and only the bank can resume it.
    PausedByBank,
    /// The payee has changed since approval was requested. Pay again.
    PayeeChanged,
    /// The provider refused the payment. Nothing was paid.
    PaymentFailed,
    /// The order does not allow this payment method.
    PaymentMethod,
    /// `weeks_ago` is out of range.
    Period,
    /// The phone number is not valid.
    Phone,
    /// The phone number belongs to another customer.
    PhoneTaken,
    /// The latitude or longitude is out of range.
    Place,
    /// A plugin that must check the payment did not answer. Nothing was paid.
    PluginUnavailable,
    /// The shop is for adults only.
    PolicyAgeRestricted,
    /// The payee is outside the spending policy's area.
    PolicyArea,
    /// A delegate or minor cannot create vouchers.
    PolicyBearer,
    /// The spending policy blocks the shop's category.
    PolicyCategoryDenied,
    /// The spending policy does not allow this currency.
    PolicyCurrency,
    /// The payment exceeds the policy's daily limit. `params.left_minor` remains.
    PolicyDayCap,
    /// The payment is outside the spending policy's hours.
    PolicyHours,
    /// The delegation is not active.
    PolicyInactive,
    /// The spending policy blocks this payee.
    PolicyPayeeDenied,
    /// The payee is not on the spending policy's allowlist.
    PolicyPayeeNotAllowed,
    /// The payment exceeds the policy's limit per payment, in `params.limit_minor`.
    PolicyPaymentCap,
    /// The owner or guardian has suspended the payer's payments.
    PolicySuspended,
    /// The push subscription is not valid.
    Push,
    /// A question's label is too long, or is not one line.
    Questions,
    /// The quote has expired. Get a new one.
    QuoteExpired,
    /// The quote was already executed.
    QuoteUsed,
    /// The provider is unavailable. Nothing was paid.
    RailUnavailable,
    /// The amount exceeds what can still be taken from savings today, which is `params.left_minor`.
    SavingsDay,
    /// The recovery code works only from `params.usable_from`.
    RecoveryEarly,
    /// The recovery code was used, or the bank has blocked its phone or account.
    RecoveryVoid,
    /// The reference is too long or contains control characters.
    Reference,
    /// The `reference` was used for a different operation.
    ReferenceUsed,
    /// A plugin of the bank declined the payment. Nothing was paid.
    RefusedByPlugin,
    /// The fraud rules listed in `rules` declined the payment. Nothing was paid.
    RefusedByRule,
    /// The payment request's state does not allow this.
    RequestOver,
    /// The request took too long to arrive. Retry.
    RequestTimeout,
    /// The request body exceeds the route's limit.
    RequestTooLarge,
    /// A success or cancel URL is not valid.
    ReturnUrl,
    /// The refund exceeds what is left to refund.
    Returned,
    /// The change needs a colleague with a higher role.
    Role,
    /// The code is for one payment by one person, and cannot be split.
    Sale,
    /// An account cannot pay or request money from itself.
    SameAccount,
    /// Both accounts are in the same currency. Make an ordinary payment.
    SameCurrency,
    /// The merchant code's scheme is unknown.
    Scheme,
    /// The gateway is busy or restarting. Retry after `Retry-After`.
    ServiceUnavailable,
    /// The amount is part of a settlement instruction. Confirm its transfer instead.
    SettlesInWindows,
    /// The password is too short.
    ShortPassword,
    /// The cash slip number is not valid.
    Slip,
    /// The text message could not be sent.
    SmsFailed,
    /// The bank has no current exchange rates.
    StaleRates,
    /// The bank has stopped payments temporarily. Nothing was paid. Retry later.
    Stopped,
    /// The bank's storage rejected the write, for example because it is full. Retry.
    StorageUnavailable,
    /// The bank has switched off this kind of payment.
    SwitchedOff,
    /// The amount exceeds the limit of the customer's KYC tier.
    Tier,
    /// The till is archived. Restore it, or name another.
    TillArchived,
    /// The teller's till holds too little cash.
    TillEmpty,
    /// A phone's till can be renamed, but not archived.
    TillIsDevice,
    /// The till's name is empty or too long.
    TillName,
    /// Another till has this name.
    TillNameTaken,
    /// A split bill or a voucher cannot be refunded. Make a new payment.
    Together,
    /// The offline token does not match the one that the bank signed.
    TokenForged,
    /// The offline token has expired, and its funds were returned.
    TokenLate,
    /// The bank has switched off paying with a voucher. Redeem it first.
    TokenOff,
    /// The offline token was revoked.
    TokenRevoked,
    /// The offline token was used for another payment.
    TokenUsed,
    /// A rate limit or a limit on objects was exceeded. Wait for `Retry-After`, if sent.
    TooMany,
    /// One of the two customers has reached the limit on open consents.
    TooManyConsents,
    /// The export has too many lines. Choose a shorter period.
    TooManyLines,
    /// The account has reached the limit on tills.
    TooManyTills,
    /// The provider refused the withdrawal. Nothing was paid.
    TransferFailed,
    /// The request has no valid bearer token.
    Unauthenticated,
    /// An offline test payment of the sandbox order must be delivered first.
    UndeliveredTestPayment,
    /// The request's `Content-Type` is not supported.
    UnsupportedMediaType,
    /// The webhook URL is malformed, or its address is not allowed.
    Url,
    /// A field of a compatibility API's request is not valid.
    Validation,
    /// The bank is restoring its records of vouchers. Keep the voucher, and retry.
    VoucherFrozen,
    /// The voucher was already redeemed into this account.
    VoucherHad,
    /// The voucher has expired.
    VoucherLate,
    /// The voucher's lifetime is out of range.
    VoucherLife,
    /// The short code is locked after too many wrong attempts. Scan the QR code.
    VoucherLocked,
    /// The voucher needs an open account in its currency.
    VoucherNoAccount,
    /// A voucher cannot be redeemed by the customer who paid for it.
    VoucherOwn,
    /// Only the bank can stop a printed sheet or a bound voucher.
    VoucherStays,
    /// The voucher was stopped.
    VoucherStopped,
    /// The voucher's amount is outside the bank's limits.
    VoucherSum,
    /// The voucher was already redeemed into another account.
    VoucherTaken,
    /// The voucher's code is malformed.
    VoucherUnfit,
    /// The verification code is wrong.
    WrongCode,
}

impl ErrorCode {
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use strum::{EnumMessage, VariantArray};

    const REFERENCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/errors.md");
    const TABLE_HEAD: &str = "|Code|Meaning|\n|---|---|\n";

    #[test]
    fn error_reference_lists_every_code() {
        let page = std::fs::read_to_string(REFERENCE).unwrap();
        let row = |code: &ErrorCode| {
            let meaning = code.get_documentation().unwrap_or_else(|| panic!("document {code}"));
            format!("|`{code}`|{}|\n", meaning.trim().replace('\n', " "))
        };
        let mut rows: Vec<String> = ErrorCode::VARIANTS.iter().map(row).collect();
        rows.sort();
        let (introduction, _) = page.split_once(TABLE_HEAD).unwrap();
        let expected = [introduction, TABLE_HEAD, &rows.concat()].concat();
        if std::env::var_os("REGENERATE").is_some() {
            std::fs::write(REFERENCE, expected).unwrap();
        } else {
            assert!(page == expected, "run `REGENERATE=1 cargo test --workspace error_reference`");
        }
    }
}
