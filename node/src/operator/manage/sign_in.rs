//! `node sign-in` and `node account link`.

use std::path::Path;

use admin_cli::Output;
use admin_cli::terminal::{escaped, table};
use serde_json::json;

use super::{CommandError, Manager, read_password};
use crate::config::resolved::read_start;
use crate::config::sign_in_command::{LdapCommand, OidcCommand, SignInCommand};
use crate::operator::confirm::{self, Declined};
use crate::os::terminal;
use crate::service::admin::protocol::{Action, Secret, SignIn, Steps};

impl Manager {
    /// Runs `node sign-in`.
    ///
    /// # Errors
    /// See [`CommandError`].
    pub fn sign_in_command(&mut self, command: Option<SignInCommand>) -> Result<Output, CommandError> {
        self.take_steps(match command {
            None => SignIn::Show,
            Some(SignInCommand::Ldap(LdapCommand::Set(args))) => {
                let password = read_secret(&args.password_file)?;
                SignIn::SetDirectory(Some((args.into_directory().map_err(Declined)?, password)))
            }
            Some(SignInCommand::Ldap(LdapCommand::Test { name, password_stdin })) => {
                SignIn::TestDirectory(name, password_stdin.then(read_password).transpose()?)
            }
            Some(SignInCommand::Ldap(LdapCommand::Sync { yes })) => return self.sync(yes),
            Some(SignInCommand::Ldap(LdapCommand::Off)) => SignIn::SetDirectory(None),
            Some(SignInCommand::Oidc(OidcCommand::Set(args))) => {
                let secret = read_secret(&args.secret_file)?;
                SignIn::SetProvider(Some(((*args).into(), secret)))
            }
            Some(SignInCommand::Oidc(OidcCommand::Test)) => SignIn::TestProvider,
            Some(SignInCommand::Oidc(OidcCommand::Off)) => SignIn::SetProvider(None),
        })
    }

    pub(super) fn take_steps(&self, request: SignIn) -> Result<Output, CommandError> {
        output(self.steps(request)?)
    }

    pub(super) fn link(&self, accounts: &[String], oidc: bool, yes: bool) -> Result<Output, CommandError> {
        if oidc && !accounts.iter().all(|pair| pair.contains('=')) {
            return Err(Declined("nothing was changed: with --oidc, give each as NAME=SUB".into()).into());
        }
        confirm::ask(
            &format!(
                "These accounts lose their passwords and logins, and go to whoever has that name there: {}",
                escaped(&accounts.join(", "))
            ),
            yes,
        )?;
        let mut steps = Vec::new();
        let mut errors = Vec::new();
        for (account, there) in accounts.iter().map(|pair| pair.split_once('=').unwrap_or((pair, pair))) {
            let done = self.steps(if oidc { SignIn::LinkToProvider } else { SignIn::LinkToDirectory }(
                account.into(),
                there.into(),
            ))?;
            steps.extend(done.steps);
            errors.extend(done.error.map(|error| format!("{account}: {error}")));
        }
        output(Steps { steps, error: (!errors.is_empty()).then(|| errors.join(". ")), ..Steps::default() })
    }

    fn sync(&self, yes: bool) -> Result<Output, CommandError> {
        let mut done = self.steps(SignIn::Sync(Vec::new()))?;
        while !done.unconfirmed.is_empty() {
            confirm::ask(
                &format!(
                    "This suspends and logs out those whom the directory does not list: {}",
                    escaped(&done.unconfirmed.join(", "))
                ),
                yes,
            )?;
            done = self.steps(SignIn::Sync(done.unconfirmed))?;
        }
        output(done)
    }

    fn steps(&self, request: SignIn) -> Result<Steps, CommandError> {
        self.ask(Action::SignIn { request: request.into() })
    }
}

fn output(Steps { steps, error, .. }: Steps) -> Result<Output, CommandError> {
    let objects = steps.iter().map(|[name, result]| json!({ "name": name, "result": result })).collect();
    let text = table(steps);
    let Some(error) = error else { return Ok(Output { text, objects, list: Some("steps"), ..Output::default() }) };
    text.lines().for_each(terminal::print_error);
    terminal::flush();
    Err(Declined(escaped(&error)).into())
}

fn read_secret(file: &Path) -> Result<Secret, Declined> {
    let text = read_start(file).map_err(|error| Declined(format!("{}: {error}", file.display())))?;
    text.lines()
        .next()
        .filter(|line| !line.is_empty())
        .map(|line| Secret(line.into()))
        .ok_or_else(|| Declined(format!("{} is empty", file.display())))
}
