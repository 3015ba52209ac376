//! Tests of the gateway through its public faces: the HTTP API in process, the binary's command
//! line, and the binary killed under load.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub)]

mod api;
mod brokers;
mod cheats;
mod clearing;
mod client;
mod command_line;
mod contacts;
mod containers;
mod counter;
mod crowd;
mod deeds;
mod deploy;
mod desk;
mod devices;
mod drain;
mod due;
mod engines;
mod events;
mod gateway;
mod keys;
mod kill;
mod limits;
mod memory;
mod mesh;
mod news;
mod noted;
mod own;
mod parts;
mod passkeys;
mod patience;
mod programs;
mod push;
mod rebuild;
mod register;
mod restores;
mod risk;
mod roles;
mod scrape;
mod softhsm;
mod stuck;
mod verdicts;
mod villages;
mod vouchers;
mod writes;
