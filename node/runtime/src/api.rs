//! Parts of an HTTP API that the device and the gateway share.

pub mod bearer;
pub mod object;
pub mod openapi;
pub mod pagination;
