//! Checks that former public paths still compile: each renamed item, and one item from each moved
//! module.

#![expect(unused_imports, reason = "compiling is the test")]

use hundi_auditor::facts::Moment as _;
use hundi_auditor::records::{Honour as _, Live as _};
use hundi_auditor::sync::vector::Held as _;
use hundi_browser::call::What as _;
use hundi_engine::Opening as _;
use hundi_engine::ask::{Ask as _, Tell as _};
use hundi_engine::board::{Pinned as _, Question as _, Seen as _, Unreadable as _};
use hundi_engine::output::Unable as _;
use hundi_engine::parcel::{About as _, Receiving as _};
use hundi_engine::wallet::{Sureness as _, Unable as _};
use hundi_gateway::app::{Application as _, journal_dir as _, register_file as _};
use hundi_gateway::audit::{Audited as _, Stated as _};
use hundi_gateway::backup::BackupError as _;
use hundi_gateway::bank::handle::AskBankError as _;
use hundi_gateway::bank::keeper::LoadError as _;
use hundi_gateway::bank::task::BankTaskError as _;
use hundi_gateway::clock::Clock as _;
use hundi_gateway::config::postings::Column as _;
use hundi_gateway::config::settings::{Given as _, of_environment as _, of_file as _};
use hundi_gateway::config::{Config as _, Desk as _, People as _, Programs as _};
use hundi_gateway::earlier::Earlier as _;
use hundi_gateway::keys::certificates::{CERTIFICATES_FILE as _, held as _};
use hundi_gateway::keys::hsm::{Hsm as _, Place as _};
use hundi_gateway::keys::{Access as _, Places as _};
use hundi_gateway::newer::Newer as _;
use hundi_gateway::payment_id::PaymentId as _;
use hundi_gateway::people::Page as _;
use hundi_gateway::rebuild::accounts::AccountsError as _;
use hundi_gateway::rebuild::gaps::{Gaps as _, is_cut as _};
use hundi_gateway::rebuild::{Books as _, left_behind as _, register as _, restored as _};
use hundi_gateway::register::drawers::Drawer as _;
use hundi_gateway::register::rows::Asked as _;
use hundi_gateway::register::sqlite::Sqlite as _;
use hundi_gateway::register::{Device as _, Register as _};
use hundi_gateway::store::embedded::Embedded as _;
use hundi_gateway::store::postgres::Address as _;
use hundi_gateway::store::{AccountRow as _, Both as _, Place as _, open_both as _};
use hundi_gateway::traces::{BUILT_IN as _, Collector as _};
use hundi_gateway::wire::Problem as _;
use hundi_gateway::wire::accounts::{
    Account as _, Exported as _, Linked as _, Opened as _, Operate as _, Operated as _, Shown as _,
};
use hundi_gateway::wire::books::{Audit as _, Books as _};
use hundi_gateway::wire::calls::{AnswerCall as _, NoteCall as _, Noted as _};
use hundi_gateway::wire::cases::{Case as _, CaseInFull as _, Tell as _};
use hundi_gateway::wire::cash::{Cash as _, Correct as _, Explained as _};
use hundi_gateway::wire::clearings::{Clearing as _, ReadClearings as _, TakeClearings as _};
use hundi_gateway::wire::clock::AdvanceClock as _;
use hundi_gateway::wire::crashes::Crashes as _;
use hundi_gateway::wire::days::Day as _;
use hundi_gateway::wire::deeds::{
    Ask as _, Check as _, Checked as _, Deed as _, Deeds as _, Judge as _, Waits as _,
};
use hundi_gateway::wire::details::Details as _;
use hundi_gateway::wire::entries::{
    Entry as _, ReadItems as _, Submitted as _, TakeItems as _, TakenItems as _,
};
use hundi_gateway::wire::events::Event as _;
use hundi_gateway::wire::grants::{Device as _, Frozen as _, Issued as _, Promises as _};
use hundi_gateway::wire::guardians::{Allowance as _, Guarded as _};
use hundi_gateway::wire::health::Alive as _;
use hundi_gateway::wire::holders::{AddHolder as _, Guard as _};
use hundi_gateway::wire::holds::{AskShare as _, Holding as _, Holdings as _, Voided as _};
use hundi_gateway::wire::invitations::{Confirm as _, Invited as _};
use hundi_gateway::wire::journal::Journal as _;
use hundi_gateway::wire::limits::Limit as _;
use hundi_gateway::wire::passkeys::AddPasskey as _;
use hundi_gateway::wire::payments::Payment as _;
use hundi_gateway::wire::programs::{AddKey as _, Failing as _, Right as _};
use hundi_gateway::wire::risk::{
    AtTier as _, Counted as _, Mark as _, Matter as _, Next as _, Reviewed as _, Told as _,
    Why as _,
};
use hundi_gateway::wire::rules::{RemoveRule as _, When as _};
use hundi_gateway::wire::staff::{AddMember as _, Me as _, Standing as _, UnknownWord as _};
use hundi_gateway::wire::status::{Fault as _, Newer as _};
use hundi_gateway::wire::switches::{Group as _, Way as _};
use hundi_gateway::wire::upgrade::Upgrade as _;
use hundi_gateway::wire::villages::SetVillage as _;
use hundi_gateway::wire::vouchers::{Answers as _, HandedIn as _, TakeVoucher as _, Taken as _};
use hundi_gateway::words::wallet_refusal_text as _;
use hundi_gateway::zone::Zone as _;
use hundi_groups::Heard as _;
use hundi_journal::books::Books as _;
use hundi_journal::clearing::Unpaid as _;
use hundi_journal::fault::Unseen as _;
use hundi_journal::hold::{Held as _, Pot as _, Standing as _, Unread as _};
use hundi_journal::news::{News as _, Paid as _, Told as _};
use hundi_journal::output::{Later as _, Rejected as _, Wants as _};
use hundi_journal::past::Past as _;
use hundi_journal::renewal::{Standing as _, Stretch as _};
use hundi_journal::state::clearings::Unpaid as _;
use hundi_journal::state::fault::Unseen as _;
use hundi_journal::state::{Guaranteed as _, Named as _, Opened as _, Standing as _};
use hundi_ledger::ask::Asking as _;
use hundi_ledger::body::Place as _;
use hundi_ledger::found::Found as _;
use hundi_ledger::join::Newcomer as _;
use hundi_ledger::record::certificate::Honour as _;
use hundi_ledger::record::checkpoint::Live as _;
use hundi_ledger::record::clearing::Cleared as _;
use hundi_ledger::request::named::Asked as _;
use hundi_ledger::seal::Opened as _;
use hundi_ledger::verdict::payee::NotNow as _;
use hundi_ledger::voucher::Unfit as _;
use hundi_node::api::described::{
    Answered as _, Described as _, Taken as _, Told as _, may_take as _, told as _,
};
use hundi_node::api::window::{Gone as _, Window as _};
use hundi_node::daemon::Heard as _;
use hundi_node::near::Door as _;
use hundi_node::paper::fill as _;
use hundi_risk::card::Crooked as _;
use hundi_risk::life::{By as _, Life as _, Moment as _};
use hundi_risk::limit::{Way as _, told as _};
use hundi_risk::place::Place as _;
use hundi_risk::rules::Met as _;
use hundi_risk::train::Learned as _;
use hundi_testnet::bench::contact::Opening as _;
use hundi_testnet::bench::counter::CounterArgs as _;
use hundi_testnet::bench::walk::WALK_CONTACT_BYTES as _;
use hundi_testnet::browser::{Driver as _, Window as _};
use hundi_testnet::camera::film as _;
use hundi_testnet::chaos::Options as _;
use hundi_testnet::counter::Counter as _;
use hundi_testnet::harness::counter::Counter as _;
use hundi_testnet::harness::road::Road as _;
use hundi_testnet::power_cut::Options as _;
use hundi_testnet::road::Road as _;
use hundi_testnet::sim::limits::Life as _;
use hundi_testnet::table::Table as _;
use hundi_testnet::town::answers::Books as _;
use hundi_testnet::town::world::Place as _;
use hundi_testnet::village::VillageBox as _;
use hundi_town::table::Table as _;
use hundi_town::town::answers::Books as _;
use hundi_town::town::world::Place as _;
use hundi_transports::ble::contacts::{Own as _, Patience as _};
use hundi_transports::socket::Taken as _;
