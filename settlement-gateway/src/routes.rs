//! The route tables: every command of the admin API and of the customer API, by OpenAPI tag.

use hundi_gateway_commerce::vouchers::{self, customer_issued};
use hundi_gateway_commerce::{disputes, orders};
use hundi_gateway_compat::tokens;
use hundi_gateway_external::{external, interbank};
use hundi_gateway_operations::approvals::change_requests;
use hundi_gateway_operations::customers::{
    accounts, corrections, details, devices, eligibility, guardians, invitations, kyc_onboarding,
    merge, phone_verification, profile, search,
};
use hundi_gateway_operations::deposits_withdrawals;
use hundi_gateway_operations::events::{feed, subjects, webhooks};
use hundi_gateway_operations::reports::{
    audit, auditor_workbook, consents, general_ledger, journal, monthly, rail_statements,
    settlements, views,
};
use hundi_gateway_operations::system::{clock, crashes, doctor, restores, resume, status};
use hundi_gateway_payments::accounts::{
    balance_history, day_close, debts, manage, receipts, tills, trial_balance,
};
use hundi_gateway_payments::offline::{
    agents, clearing, covers, double_spends, exposure, grants, imports, integrity, late_payments,
    liability, limits, settlement_status, villages,
};
use hundi_gateway_payments::payments::{
    aliases, complaints, contacts, detail, list, pay, problem_reports, receipt_codes, refunds,
    requests, short_ids, split_bills, sweep_rules,
};
use hundi_gateway_payments::risk;
use hundi_gateway_payments::{mandates, plugins};
use hundi_gateway_service::Wiring;
use hundi_gateway_service::auth::{api_keys, staff, staff_login};
use hundi_gateway_service::command::{Caller, Command};
use hundi_gateway_service::current_customer::{AccessLevel, CurrentCustomer};
use hundi_gateway_service::posting::{holds, kill_switches};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use std::sync::LazyLock;

/// Commands of the admin API, for staff, the operator and the bank's API clients.
pub(crate) static ADMIN_COMMANDS: LazyLock<Vec<Command>> = LazyLock::new(|| {
    tagged([
        (
            "Authentication",
            vec![api_keys::commands(Reviewer), staff::commands(), staff_login::commands()],
        ),
        (
            "Accounts",
            vec![
                manage::commands(),
                deposits_withdrawals::commands(),
                day_close::commands(),
                balance_history::commands(),
                receipts::commands(),
                debts::commands(),
                tills::commands(),
                trial_balance::commands(),
            ],
        ),
        ("Risk", vec![risk::commands(), disputes::commands()]),
        (
            "Offline payments",
            vec![
                clearing::commands(),
                double_spends::commands(),
                exposure::commands(),
                grants::commands(),
                imports::commands(),
                integrity::commands(),
                liability::commands(),
                late_payments::commands(),
                covers::commands(),
                agents::commands(),
                limits::commands(),
                settlement_status::commands(),
                villages::commands(),
            ],
        ),
        ("Payments", vec![complaints::commands(), list::commands(), requests::admin_commands()]),
        ("Payments", vec![holds::commands(), kill_switches::commands()]),
        ("Payments", vec![detail::commands(), detail::admin_commands(), refunds::admin_commands()]),
        ("Payments", vec![short_ids::commands()]),
        ("Orders", vec![orders::admin_commands()]),
        ("External payments", vec![external::admin_commands(), plugins::commands()]),
        ("Interbank", vec![interbank::commands()]),
        ("Vouchers", vec![vouchers::commands()]),
        (
            "Customers",
            vec![
                corrections::commands(),
                details::commands(),
                invitations::commands(),
                merge::commands(),
                kyc_onboarding::commands(),
                phone_verification::admin_commands(),
                search::commands(),
                hundi_gateway_compat::import::commands(),
                hundi_gateway_operations::customers::import::commands(),
                eligibility::commands(),
                mandates::staff::commands(),
            ],
        ),
        ("Payouts", vec![hundi_gateway_operations::payouts::commands()]),
        ("Approvals", vec![change_requests::commands()]),
        (
            "Reports",
            vec![
                auditor_workbook::commands(),
                journal::commands(),
                general_ledger::commands(),
                monthly::commands(),
                audit::commands(),
                rail_statements::commands(),
            ],
        ),
        ("Events", vec![feed::commands(), subjects::commands(), webhooks::commands(Reviewer)]),
        (
            "System",
            vec![
                clock::commands(),
                crashes::commands(),
                doctor::commands(),
                restores::commands(),
                resume::commands(),
                status::commands(),
                hundi_gateway_operations::migrate::commands(),
            ],
        ),
    ])
});

/// Commands of the customer API.
pub(crate) static CUSTOMER_COMMANDS: LazyLock<Vec<Command<CurrentCustomer>>> =
    LazyLock::new(|| {
        tagged([
            ("Authentication", vec![api_keys::commands(AccessLevel::Owner)]),
            (
                "Customers",
                vec![
                    accounts::commands(),
                    devices::commands(),
                    guardians::commands(),
                    phone_verification::commands(),
                    profile::commands(),
                ],
            ),
            (
                "Payments",
                vec![
                    aliases::commands(),
                    contacts::commands(),
                    detail::commands(),
                    pay::commands(),
                    hundi_gateway_payments::pay::commands(),
                    problem_reports::commands(),
                    receipt_codes::commands(),
                    refunds::commands(),
                    vec![external::refunds::payment_command()],
                    requests::commands(),
                    split_bills::commands(),
                    sweep_rules::commands(),
                ],
            ),
            (
                "Delegates and minors",
                vec![
                    mandates::commands(),
                    hundi_gateway_operations::events::family::digest::commands(),
                ],
            ),
            ("Orders", vec![orders::commands()]),
            ("Payment links", vec![orders::links::commands()]),
            ("External payments", vec![external::commands()]),
            ("Vouchers", vec![customer_issued::commands()]),
            ("Reports", vec![consents::commands(), settlements::commands(), views::commands()]),
            (
                "Events",
                vec![
                    feed::commands(),
                    subjects::commands(),
                    webhooks::commands(AccessLevel::OwnerOrApiKey),
                ],
            ),
        ])
    });

/// Returns what the lower crates need of the higher ones.
pub(crate) fn wiring() -> Wiring {
    Wiring {
        admin: &ADMIN_COMMANDS,
        customer: &CUSTOMER_COMMANDS,
        revoke_tokens: |app, sheet| Box::pin(tokens::before_stop(app, sheet)),
        run_admin: |command, call, input, reason| {
            Box::pin(hundi_gateway_operations::approvals::api_keys::execute(
                command, call, input, reason,
            ))
        },
    }
}

fn tagged<By: Caller>(
    groups: impl IntoIterator<Item = (&'static str, Vec<Vec<Command<By>>>)>,
) -> Vec<Command<By>> {
    let mut commands = Vec::new();
    for (tag, group) in groups {
        commands.extend(group.into_iter().flatten().map(|command| command.tagged(tag)));
    }
    commands
}
