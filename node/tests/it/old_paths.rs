//! Checks that former public paths still compile, in the crates that `hundi-testnet` does not
//! depend on. `testnet/tests/it/released/paths.rs` covers the others.

#![expect(unused_imports, reason = "compiling is the test")]

use hundi_api::codes::Heard as _;
use hundi_api::counter::{
    Answered as _, AskFor as _, GiveBack as _, KeepContact as _, Together as _, Waited as _,
    Waiting as _,
};
use hundi_api::mesh::Near as _;
use hundi_api::page::{Enter as _, Opened as _};
use hundi_api::people::{Pushing as _, Question as _};
use hundi_api::wallet::{AskMoney as _, Asked as _};
use hundi_service::codes::Hearing as _;
use hundi_service::near::BoxName as _;
use hundi_service::routes::{Look as _, Own as _, Seen as _};
use hundi_service::wallet::Tell as _;
use hundi_transport_libp2p::opening::Opening as _;
