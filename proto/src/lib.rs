//! The gRPC schemas of Samira, and the code that is generated from them. `chat.proto` and `replication.proto` serve
//! legacy clients, and `samira.proto` serves new ones. The comments in each schema describe its calls.
//!
//! After a change to a schema, run `cargo run -p proto-generate`. Messages have no debug form, because it would show
//! passwords and what people write.

#![forbid(unsafe_code)]

/// Includes the generated code of one package, to which no lint applies.
macro_rules! generated {
    ($(#[$doc:meta])* $name:ident, $package:literal) => {
        $(#[$doc])*
        #[allow(missing_docs, unreachable_pub, clippy::all, clippy::disallowed_methods, rustdoc::all)]
        pub mod $name {
            include!(concat!("generated/", $package, ".rs"));
        }
    };
}

generated! {
    /// `chat.proto`: the calls of legacy clients.
    legacy, "chat"
}

generated! {
    /// `replication.proto`: the calls by which legacy clients find all servers.
    replication, "replication"
}

generated! {
    /// `samira.proto`: the v2 dialect as calls.
    v2, "samira.v2"
}

/// Schemas as a `google.protobuf.FileDescriptorSet`, for server reflection.
pub const DESCRIPTORS: &[u8] = include!("generated/descriptors.rs");
