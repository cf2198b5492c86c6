//! Maps errors to gRPC statuses for both packages. The trailers carry the error code of wire.md.

use tonic::metadata::MetadataValue;
use tonic::{Code as Grpc, Status};
use wire::v2::Code;
use wire::v2::code::Remedy;
use wire::v2::reply::Error;

/// Trailer with the number of the code.
pub(super) const CODE: &str = "samira-code";

/// Trailer with the retry delay, in milliseconds.
const RETRY_MS: &str = "samira-retry-ms";

/// Converts a refusal of the service into a status.
pub(super) fn status(error: &Error<'_>) -> Status {
    let mut status = Status::new(grpc_code(error.code), error.text);
    let trailers = status.metadata_mut();
    trailers.insert(CODE, MetadataValue::from(error.code.number()));
    if error.retry_ms > 0 {
        trailers.insert(RETRY_MS, MetadataValue::from(error.retry_ms));
    }
    status
}

/// Creates the status of a refusal by the gRPC thread itself.
pub(super) fn refusal(code: Code, text: &str) -> Status {
    status(&Error { code, text, retry_ms: 0 })
}

/// Adds the code of wire.md to a status that the framework made itself.
pub(super) fn coded(mut status: Status) -> Status {
    if let Some(code) = code_of(status.code())
        && !status.metadata().contains_key(CODE)
    {
        status.metadata_mut().insert(CODE, MetadataValue::from(code.number()));
    }
    status
}

/// Returns the code for a refusal of the framework: the request is too long, cannot be decoded, or has an unknown
/// method.
pub(super) fn code_of(status: Grpc) -> Option<Code> {
    match status {
        Grpc::OutOfRange | Grpc::Internal | Grpc::InvalidArgument => Some(Code::Malformed),
        Grpc::Unimplemented => Some(Code::UnknownRequest),
        Grpc::ResourceExhausted => Some(Code::Busy),
        _ => None,
    }
}

/// Returns the status that makes a gRPC client react as the code requires.
fn grpc_code(code: Code) -> Grpc {
    match code {
        Code::Busy | Code::TooManyRequests => Grpc::ResourceExhausted,
        Code::OutOfOrder => Grpc::Aborted,
        Code::Malformed | Code::NameRefused => Grpc::InvalidArgument,
        Code::UnknownRequest => Grpc::Unimplemented,
        Code::NameTaken => Grpc::AlreadyExists,
        Code::NoSuchUser
        | Code::NoSuchConversation
        | Code::NoSuchDevice
        | Code::NoSuchMessage
        | Code::NoSuchFile
        | Code::BadInvitation => Grpc::NotFound,
        Code::SignupClosed | Code::NotYours | Code::NotAllowed | Code::WrongPassword | Code::Suspended => {
            Grpc::PermissionDenied
        }
        // RESOURCE_EXHAUSTED and ABORTED would ask for a retry, which gets the same refusal under the same number.
        Code::RoomFull | Code::Outdated | Code::LimitReached | Code::LastAdmin => Grpc::FailedPrecondition,
        code => match code.remedy() {
            Remedy::Retry => Grpc::Unavailable,
            Remedy::LogIn => Grpc::Unauthenticated,
            Remedy::GiveUp => Grpc::FailedPrecondition,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grpc_status_matches_the_remedy_of_each_error_code() {
        for &code in Code::ALL {
            let status = status(&Error { code, text: "why", retry_ms: 7 });
            let retried = matches!(status.code(), Grpc::Unavailable | Grpc::ResourceExhausted | Grpc::Aborted);
            assert_eq!(retried, code.remedy() == Remedy::Retry, "{code:?}");
            assert_eq!(status.code() == Grpc::Unauthenticated, code.remedy() == Remedy::LogIn, "{code:?}");
            assert_eq!(status.metadata().get(CODE).unwrap(), &code.number().to_string());
            assert_eq!(status.metadata().get(RETRY_MS).unwrap(), "7");
        }
    }
}
