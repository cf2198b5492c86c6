//! Preconditions of requests. The table in [`super::request`] has the rule of each request.

/// Connection state in which a request is allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The request is the first of its connection. It may not come again.
    First,
    /// The hello was answered, nobody is logged in, and no other such request is open.
    Login,
    /// The hello was answered, whether or not somebody is logged in.
    Greeted,
    /// Somebody is logged in.
    LoggedIn,
}

/// Effect of a request on the state that the cluster stores.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The request changes nothing.
    None,
    /// The request needs a majority. Doing it twice has the same result as once, or the user notices.
    Write,
    /// The request needs a majority and must be applied once. It carries its device's sequence number, `seq`.
    IdempotentWrite,
}

/// Conditions of a request, and its effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rule {
    /// State of the connection in which the request may be asked.
    pub stage: Stage,
    /// Whether the request or its reply holds a password or a token, which must not travel in plaintext.
    pub secret: bool,
    /// Effect of the request on the stored state.
    pub effect: Effect,
}
