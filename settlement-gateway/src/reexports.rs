//! The stable items of the internal crates, under their public paths.
//!
//! Items are listed by name, so that making one `pub` for another internal crate promises nothing.

#![allow(missing_docs, reason = "the modules are documented where they are defined")]

pub mod bank {
    pub mod archiver {
        pub use hundi_gateway_runtime::bank::archiver::{LoadError, Loaded, load, snapshot};
    }
    pub mod handle {
        pub use hundi_gateway_runtime::bank::handle::{AskBankError, BankHandle};
    }
    pub mod task {
        pub use hundi_gateway_runtime::bank::task::{BankTaskError, start};
    }
    #[doc(hidden)]
    pub use crate::bank::archiver as keeper;
}

pub mod base {
    pub mod clock {
        pub use hundi_gateway_types::base::clock::{Clock, Offset};
    }
    pub mod decimal {
        pub use hundi_gateway_types::base::decimal::{Rounded, rounded};
    }
    pub mod format {
        pub use crate::wallet_text::wallet_refusal_text;
        pub use hundi_gateway_types::base::format::{is_account_number, show_moment};
        #[doc(hidden)]
        pub use wallet_refusal_text as on_phones;
    }
    pub mod payment_id {
        pub use hundi_gateway_types::base::payment_id::PaymentId;
    }
    pub mod time_zone {
        pub use hundi_gateway_types::base::time_zone::Zone;
    }
}

pub mod config {
    pub use hundi_gateway_runtime::config::{
        ApiClientPolicy, BackOffice, Config, Desk, Options, People, Programs, PublicListener,
    };
    pub mod android {
        pub use hundi_gateway_runtime::config::android::{
            Android, IntegrityPolicy, Release, ReleaseError,
        };
    }
    pub mod collector {
        pub use hundi_gateway_runtime::config::collector::{
            BUILT_IN, Collector, ParseCollectorError,
        };
    }
    pub mod compat {
        pub use hundi_gateway_runtime::config::compat::{CompatApi, Earlier};
    }
    pub mod export_columns {
        pub use hundi_gateway_runtime::config::export_columns::Column;
    }
    pub mod rails {
        pub use hundi_gateway_runtime::config::rails::{Rails, RailsError};
    }
    pub mod settings {
        pub use hundi_gateway_runtime::config::settings::{
            Given, KEYS, Key, PREFIX, RawSetting, ReadFileError, Settings, SettingsError,
            from_environment, from_file, keys, of_environment, of_file,
        };
    }
    pub mod webhooks {
        pub use hundi_gateway_runtime::config::webhooks::Webhooks;
    }
    #[doc(hidden)]
    pub use crate::config::export_columns as postings;
}

#[cfg(any(test, feature = "conformance"))]
pub mod conformance {
    pub use hundi_gateway_runtime::conformance::{Open, keeps_what_it_acknowledged};
    pub mod fixtures {
        pub use hundi_gateway_storage::fixtures::{
            BANK, Dice, LIMIT_MINOR, NOW, Person, SeededRng, Signed, currency, founding, keys,
            network,
        };
    }
    pub mod gateway {
        pub use hundi_gateway_runtime::conformance::gateway::{Desk, TestGateway};
    }
    pub mod shared {
        pub use hundi_gateway_runtime::conformance::shared::{
            many_decide_as_one, many_refund_once,
        };
    }
}

pub mod dto {
    pub use hundi_gateway_types::dto::Problem;
    pub mod accounts {
        pub use hundi_gateway_types::dto::accounts::{
            Account, AccountView, Accounts, ExportSummary, Exported, Fund, Label, LinkAccounts,
            Linked, LinkedAccounts, OpenAccount, Opened, OpenedAccount, Operate, Operated,
            OperationKind, OperationRequest, OperationResponse, PastBalance, Rename, Shown,
            Statement, StatementLine,
        };
    }
    pub mod books {
        pub use hundi_gateway_types::dto::books::{
            Audit, Books, BooksReport, DebitCredit, TrialBalance, TrialColumns, TrialLine,
        };
    }
    pub mod cases {
        pub use hundi_gateway_types::dto::cases::{
            Case, CaseDetails, CaseExplanations, CaseInFull, Cases, CloseCase, Evidence, Payee,
            Tell,
        };
    }
    pub mod cash {
        pub use hundi_gateway_types::dto::cash::{
            Cash, CashReceipt, CloseTill, Correct, CorrectCash, Correction, Count, CountAdjustment,
            Explained, OpenTill, Till, TillSheet, Tills,
        };
    }
    pub mod change_requests {
        pub use hundi_gateway_types::dto::change_requests::{
            ApprovalCheck, ApprovalCheckResponse, ApprovalDecision, ApprovalReason, Ask,
            ChangeRequest, ChangeRequests, Check, Checked, Deed, Deeds, Judge, NewChangeRequest,
            REASON_HEADER, State, Waits,
        };
    }
    pub mod clearings {
        pub use hundi_gateway_payments::dto::clearings::{
            Clearing, Clearings, ClearingsPreview, Due, ImportClearings, OtherBank, OtherBanks,
            ReadClearings, TakeClearings,
        };
    }
    pub mod clock {
        pub use hundi_gateway_operations::dto::clock::{AdvanceClock, ClockTime};
    }
    pub mod complaints {
        pub use hundi_gateway_types::dto::complaints::{
            AnswerCall, Call, Calls, LogSupportCall, NoteCall, Noted, Refusal, Refusals, StaffNote,
        };
    }
    pub mod covers {
        pub use hundi_gateway_payments::dto::covers::{
            CaseLiability, CoverTotals, DeviceCover, DeviceCovers, LimitBlock,
        };
    }
    pub mod crashes {
        pub use hundi_gateway_operations::dto::crashes::{
            AndroidReport, Crashes, Page, Report, Tally,
        };
    }
    pub mod customer_details {
        pub use hundi_gateway_types::dto::customer_details::{
            Details, Merge, OwnChange, Pause, PausedBy, Person, SetDetails, SetOwnDetails,
        };
    }
    pub mod days {
        pub use hundi_gateway_types::dto::days::{Day, Days, Figures, Hour, HourFigures};
    }
    pub mod debts {
        pub use hundi_gateway_payments::dto::debts::{DECIDED_MAX, PaymentDebt, PaymentDebts};
    }
    pub mod entries {
        pub use hundi_gateway_types::dto::entries::{
            Entry, ImportItems, ImportedItems, ItemVerdict, ItemsPreview, ReadItems,
            SubmitResponse, Submitted, TakeItems, TakenItems,
        };
    }
    pub mod events {
        pub use hundi_gateway_types::dto::events::{Event, Events, Posting};
    }
    pub mod grants {
        pub use hundi_gateway_types::dto::grants::{
            Device, DeviceLimit, Freeze, FreezeReason, Frozen, FrozenDevice, Grant, IssueGrant,
            Issued, IssuedGrant, OfflineExposure, Promises, StandingLimit,
        };
    }
    pub mod guardians {
        pub use hundi_gateway_types::dto::guardians::{
            Allowance, Guarded, Guardian, GuardianResponse, Ward, Wards,
        };
    }
    pub mod health {
        pub use hundi_gateway_types::dto::health::{
            Alive, BankHealth, GuaranteesHealth, Health, NodeHealth, QueueHealth, Ready,
            StoreHealth,
        };
    }
    pub mod holders {
        pub use hundi_gateway_types::dto::holders::{
            AddHolder, AssignGuardian, Guard, Holder, HolderLink, Holders, Person, Release, Tier,
        };
    }
    pub mod holds {
        pub use hundi_gateway_types::dto::holds::{
            AskShare, Deposit, EscrowBalance, EscrowBalances, Hold, Holding, Holdings, OpenHold,
            RequestedShare, Share, Voided, VoidedHold,
        };
    }
    pub mod imports {
        pub use hundi_gateway_compat::dto::imports::{
            ImportBatch, ImportOutcome, ImportStatus, ImportedNonce, ImportedToken, ImportedUser,
            UserOutcome,
        };
    }
    pub mod integrations {
        pub use hundi_gateway_types::dto::integrations::{
            AddKey, AddWebhook, ApiScope, Failing, Key, Keys, Replay, Right, RotateKey, Webhook,
            WebhookFailure, Webhooks,
        };
    }
    pub mod integrity {
        pub use hundi_gateway_types::dto::integrity::{
            DeviceIntegrity, IntegrityDecision, IntegrityReport,
        };
    }
    pub mod interbank {
        pub use hundi_gateway_external::dto::interbank::{
            ConsolidatedBooks, InterbankSettlement, InterbankSettlements, Member, Members, Position,
        };
    }
    pub mod invitations {
        pub use hundi_gateway_types::dto::invitations::{
            Confirm, Invitation, InvitationLink, Invitations, Invite, Invited, WithdrawInvitation,
        };
    }
    pub mod journal {
        pub use hundi_gateway_operations::dto::journal::{Journal, Kind, Line, Party, Total};
    }
    pub mod kill_switches {
        pub use hundi_gateway_types::dto::kill_switches::{
            Group, PaymentFeature, Switch, SwitchOff, SwitchOn, Switches, Way,
        };
    }
    pub mod limits {
        pub use hundi_gateway_payments::dto::limits::{Limit, Limits, SetLimit};
    }
    pub mod passkeys {
        pub use hundi_gateway_types::dto::passkeys::{
            AddPasskey, Passkey, PasskeyChallenge, PasskeyLogin, PasskeySite, Passkeys,
        };
    }
    pub mod payments {
        pub use hundi_gateway_payments::dto::payments::{Payment, Payments};
    }
    pub mod restores {
        pub use hundi_gateway_operations::dto::restores::{RestoreTask, RestoreTasks};
        pub use hundi_gateway_types::dto::restores::Protection;
    }
    pub mod risk {
        pub use hundi_gateway_types::dto::risk::{
            AtTier, ChangeRule, Comparison, Counted, DeviceLimit, FlagRequest, LimitExplanation,
            LimitResponse, Mark, Matter, Model, Next, NextLimit, Points, Policy, Reason, Review,
            ReviewCause, Reviewed, ReviewedPayment, Reviews, Risk, RiskSettings, SetFlowRule,
            SetPlace, SetRule, State, TierComparison, Told, Trial, TrialCount, UseModel, Why,
        };
    }
    pub mod sandbox {
        pub use hundi_gateway_operations::dto::sandbox::{
            PASSWORD, SEEDING_HEADER, TestOutcome, TestPayer,
        };
    }
    pub mod staff {
        pub use hundi_gateway_types::dto::staff::{
            AddMember, ChangePassword, ChoosePassword, CurrentStaff, LogIn, LogOut, LoggedIn,
            LoginLink, Me, Member, MemberState, Role, Staff, Standing, UnknownVariant, UnknownWord,
        };
    }
    pub mod status {
        pub use hundi_gateway_types::dto::status::{
            Fault, FaultRecord, Finding, FullStatus, Mesh, Newer, Peers, Resume, StaleJournal,
            Status,
        };
    }
    pub mod sweep_rules {
        pub use hundi_gateway_types::dto::sweep_rules::{
            RemoveRule, Rule, Rules, SetRule, SweepTrigger, When,
        };
    }
    pub mod upgrade {
        pub use hundi_gateway_operations::dto::upgrade::Upgrade;
    }
    pub mod villages {
        pub use hundi_gateway_types::dto::villages::{SetVillage, SetVillageWithName, Village};
    }
    pub mod vouchers {
        pub use hundi_gateway_types::dto::vouchers::{
            Answers, ClaimResponses, HandedIn, IssueSheet, MakeVoucher, PrintSheet, RedeemVoucher,
            RedeemedVoucher, RedemptionAttempt, Sheet, Sheets, State, TakeVoucher, Taken, Voucher,
        };
    }
}

pub mod keys {
    pub use hundi_gateway_runtime::keys::{
        Access, BANK_FILE, BankKeys, HSM_FILE, InitError, Initialised, KeyLocations, KeysError,
        Membership, PeerBank, Places, ROOT_FILE, Rotated, SETTINGS_FILE, init, init_with, load,
        load_with, make_root, number, retire, rotate, rotate_sealing,
    };
    pub mod certificates {
        pub use hundi_gateway_runtime::keys::certificates::{
            CERTIFICATES_FILE, Certified, CertifyError, REQUEST_FILE, Request, Role, held, install,
            load_installed, read, withdraw, write,
        };
    }
    pub mod hsm {
        pub use hundi_gateway_runtime::keys::hsm::{Hsm, HsmError, Place, TokenLocation};
    }
}

pub mod recovery {
    pub mod backup {
        pub use hundi_gateway_runtime::recovery::backup::BackupError;
    }
    pub mod rebuild {
        pub use hundi_gateway_runtime::recovery::rebuild::{
            Books, RebuildError, RebuildReport, Run, backup, from_backup, from_journal,
            from_records, left_behind, mark_restored, register, restore_database, restored,
            unmigrated_journal,
        };
        pub mod accounts {
            pub use hundi_gateway_runtime::recovery::rebuild::accounts::{
                AccountsError, AccountsFile,
            };
        }
        pub mod gaps {
            pub use hundi_gateway_runtime::recovery::rebuild::gaps::{
                Gaps, find, is_cut, is_truncated,
            };
        }
    }
    pub mod restore {
        pub use hundi_gateway_runtime::recovery::restore::{RestoreReport, restore};
    }
    pub mod verify {
        pub use hundi_gateway_runtime::recovery::verify::{
            AuditOutcome, Audited, BulletinHead, Stated, audit, audit_events, stated_head,
            unreadable,
        };
    }
}

pub mod storage {
    pub mod db {
        pub use hundi_gateway_storage::db::{
            Database, Device, Guest, INVITATION_SECONDS, Invitation, InvitationId, Register, copy,
        };
        pub mod collections {
            pub use hundi_gateway_storage::db::collections::{Collection, Drawer};
        }
        #[cfg(any(test, feature = "conformance"))]
        pub mod conformance {
            pub use hundi_gateway_storage::db::conformance::{
                assert_back_office_fixtures, assert_collection_fixtures, check_back_office,
                copies_one_snapshot_in_pages, finds_drawers, finds_the_desk, keeps_invitations,
                keeps_people, keeps_the_desk, write_back_office_fixtures,
                write_collection_fixtures, writes_drawers, writes_the_desk,
            };
        }
        pub mod rows {
            pub use hundi_gateway_storage::db::rows::{
                Asked, Columns, PAGE_ROWS, Rows, SqlStatement, Value, VisitPage,
            };
        }
        pub mod sqlite {
            pub use hundi_gateway_storage::db::sqlite::Sqlite;
        }
    }
    pub mod journal {
        pub use hundi_gateway_storage::journal::{
            AccountRow, Both, JournalAndDb, JournalLocation, JournalStore, LockPhase, LockTimes,
            Place, Snapshot, StoreError, Unit, Visit, open, open_both, open_with_db,
        };
        pub mod embedded {
            pub use hundi_gateway_storage::journal::embedded::{Embedded, Options};
        }
        pub mod postgres {
            pub use hundi_gateway_storage::journal::postgres::{Address, Options, Postgres};
            pub mod foreign {
                pub use hundi_gateway_storage::journal::postgres::foreign::{
                    TextRows, read_snapshot,
                };
            }
        }
    }
    pub mod paths {
        pub use hundi_gateway_storage::paths::{db_file, journal_dir, register_file};
    }
    pub mod stale_marker {
        pub use hundi_gateway_storage::stale_marker::{Newer, StaleJournal};
    }
}

pub mod telemetry {
    pub mod traces {
        pub use hundi_gateway_runtime::telemetry::traces::{StartTracesError, Traces};
    }
}
