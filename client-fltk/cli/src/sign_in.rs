//! Logins with a directory, a login link or a second factor.

use std::io::{self, IsTerminal as _};

use client_core::app::login::authenticator_uri;
use client_core::command::{Answer, Command, Credentials};
use client_core::sanitize::for_line;
use serde_json::json;
use wire::v2::Code;
use wire::v2::reply::OwnedChallenge;
use wire::v2::request::Method;

use crate::CliError;
use crate::client::{Client, unexpected_answer};
use crate::output::{Output, warn};
use crate::password::Source;

/// Sends a login, a sign-up or a reset, and then the second factor if that is needed.
pub(crate) fn log_in(client: &mut Client, command: Command, out: &mut Output) -> Result<(), CliError> {
    let ticket = client.ask_unchecked(command.clone())?;
    let mut credentials = match command {
        Command::SignIn(credentials) => credentials,
        Command::LogIn { username, password }
        | Command::SignUp { username, password, .. }
        | Command::Reset { username, password, .. } => {
            Box::new(Credentials { username, password, ..Credentials::default() })
        }
        _ => unreachable!("no other command logs in"),
    };
    // If the login has to be repeated with a second factor, do not send the link's code again: the first attempt has
    // used it up.
    credentials.invitation.clear();
    let is_refused_with = |code| client.is_refused_with(ticket, code);
    if is_refused_with(Code::OtpNeeded) && credentials.otp.is_empty() {
        credentials.otp = read_code(client)?;
        log_in(client, Command::SignIn(credentials), out)
    } else if is_refused_with(Code::EnrolmentNeeded) {
        warn("this chat requires two-factor authentication");
        enrol(client, credentials, out)
    } else if credentials.method == Method::Directory
        && (is_refused_with(Code::NameTaken) || is_refused_with(Code::NameRefused))
    {
        let advice = "this user name is not available here: choose one with --as NAME";
        client.answer(ticket).map(drop).map_err(|error| error.map_refusal(|_| advice.to_owned()))
    } else {
        client.answer(ticket).map(drop)
    }
}

/// Turns the second factor on or off if `wanted` is set, and then prints whether the account has one.
pub(crate) fn two_factor(mut client: Client, wanted: Option<bool>, out: &mut Output) -> Result<(), CliError> {
    let is_on = client.security()?.second_factor;
    if wanted == Some(!is_on) {
        let credentials = client.own_credentials()?;
        log_in(&mut client, Command::SignIn(Box::new(Credentials { remove: is_on, ..*credentials.clone() })), out)?;
        if !is_on && !client.security()?.second_factor {
            enrol(&mut client, credentials, out)?;
        }
    }
    let now = client.security()?;
    let text = if now.second_factor { format!("on, with {} recovery codes left", now.count) } else { "off".to_owned() };
    out.either(&json!({ "type": "two_factor", "on": now.second_factor, "recovery_codes": now.count }), &text);
    Ok(())
}

/// Prints a link that logs another device in.
pub(crate) fn link(mut client: Client, out: &mut Output) -> Result<(), CliError> {
    let code = challenge(client.write(Command::LoginLink)?)?.secret.parse().map_err(|_| unexpected_answer())?;
    let link = client.model.share_link(&code).to_string();
    out.show(admin_cli::Output::secret(
        json!({ "type": "link", "link": link }),
        &link,
        "It logs in as you, once, within 2 minutes.",
    ));
    Ok(())
}

fn enrol(client: &mut Client, mut credentials: Box<Credentials>, out: &mut Output) -> Result<(), CliError> {
    let OwnedChallenge { secret, recovery_codes, .. } =
        challenge(client.ask(Command::Challenge { url: String::new(), reauthenticate: false })?)?;
    credentials.secret = for_line(&secret).to_string();
    credentials.remove = false;
    let organisation = if let Answer::About(about) = client.ask(Command::About)? { about.name } else { String::new() };
    let uri = authenticator_uri(&organisation, &credentials.username, &credentials.secret);
    warn("add this to an authenticator app, and enter its code");
    out.either(
        &json!({ "type": "totp", "secret": secret, "uri": uri }),
        &if io::stdout().is_terminal() { admin_cli::qr::with_link(&uri) } else { uri },
    );
    out.flush()?;
    credentials.otp = read_code(client)?;
    client.ask(Command::SignIn(credentials))?;
    warn("keep these recovery codes away from your phone. Each replaces it for one login, and they are shown only now");
    out.either(
        &json!({ "type": "recovery_codes", "codes": recovery_codes }),
        &Vec::from_iter(recovery_codes.iter().map(|code| for_line(code).to_string())).join("\n"),
    );
    Ok(())
}

fn read_code(client: &Client) -> Result<String, CliError> {
    let typed = Source { stdin: client.passwords.stdin && command_line::variables::read("SAMIRA_OTP").is_none() }
        .read("Code: ", "SAMIRA_OTP")
        .ok()
        .filter(|typed| !typed.is_empty())
        .map(|typed| typed.to_string());
    typed.ok_or_else(|| {
        CliError::Usage(
            "this needs a code from the authenticator app: type it, or give it in SAMIRA_OTP or after the password"
                .to_owned(),
        )
    })
}

fn challenge(answer: Answer) -> Result<OwnedChallenge, CliError> {
    if let Answer::Challenge(content) = answer { Ok(*content) } else { Err(unexpected_answer()) }
}
