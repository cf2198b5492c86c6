//! The commands `node sign-in` and `node account link`, which manage logins through LDAP and OpenID Connect.

use admin_cli::terminal::{escaped, table};
use admin_cli::{Cluster as _, Output};
use serde_json::json;

use super::input::{InputError, read_password, read_secret_file};
use super::{CommandError, LinkTarget, Manager};
use crate::config::sign_in_command::{LdapCommand, OidcCommand, SignInCommand};
use crate::operator::confirm;
use crate::os::terminal;
use crate::service::admin::protocol::{Action, DirectoryAccess, Secret, SignIn, Step, Steps};

impl Manager {
    /// Runs `node sign-in`. Without a subcommand, it shows the current settings.
    ///
    /// # Errors
    /// See [`CommandError`].
    pub fn sign_in_command(&mut self, command: Option<SignInCommand>) -> Result<Output, CommandError> {
        match command {
            None => self.run_steps(SignIn::Show),
            Some(SignInCommand::Ldap(command)) => self.ldap_command(command),
            Some(SignInCommand::Oidc(command)) => self.oidc_command(command),
        }
    }

    fn ldap_command(&self, command: LdapCommand) -> Result<Output, CommandError> {
        match command {
            LdapCommand::Set(args) => {
                let password = match &args.password_file {
                    Some(file) => read_secret_file(file)?,
                    None => Secret(String::new()),
                };
                let certificate = args.client_certificate()?;
                let directory = args.into_directory()?;
                self.run_steps(SignIn::SetDirectory(Some(DirectoryAccess { directory, password, certificate })))
            }
            LdapCommand::Test { name, password_stdin } => {
                let password = if password_stdin { Some(read_password()?) } else { None };
                self.run_steps(SignIn::TestDirectory(name, password))
            }
            LdapCommand::Sync { yes } => self.sync(yes),
            LdapCommand::Off => self.run_steps(SignIn::SetDirectory(None)),
        }
    }

    fn oidc_command(&self, command: OidcCommand) -> Result<Output, CommandError> {
        match command {
            OidcCommand::Set(args) => {
                let secret = read_secret_file(&args.secret_file)?;
                self.run_steps(SignIn::SetProvider(Some(((*args).into(), secret))))
            }
            OidcCommand::Test => self.run_steps(SignIn::TestProvider),
            OidcCommand::Off => self.run_steps(SignIn::SetProvider(None)),
        }
    }

    /// Runs `node account link`. Each argument is `ACCOUNT=EXTERNAL_NAME`, or for the directory just a name that is the same
    /// in both places. A name that does not exist, here or in the directory, stops the command before it asks. Otherwise,
    /// if one account cannot be linked, the others are still tried.
    pub(super) fn link(&mut self, arguments: &[String], target: LinkTarget, yes: bool) -> Result<Output, CommandError> {
        if target == LinkTarget::Provider && !arguments.iter().all(|argument| argument.contains('=')) {
            return Err(InputError::SubMissing.into());
        }
        let mut problems = Vec::new();
        for argument in arguments {
            let (account, external_name) = argument.split_once('=').unwrap_or((argument, argument));
            if external_name.is_empty() {
                return Err(
                    confirm::Declined(format!("nothing was changed: {argument:?} lacks the name after `=`")).into()
                );
            }
            self.account(account)?;
            // Without a question, one wrong name in a long list need not hold up the others.
            if yes {
                continue;
            }
            let answer = self.ask_for_steps(match target {
                LinkTarget::Directory => SignIn::RequireInDirectory(external_name.into()),
                LinkTarget::Provider => SignIn::RequireProvider,
            })?;
            if let Some(error) = answer.error {
                problems.push(format!("{account}: {error}"));
            }
        }
        if !problems.is_empty() {
            return Err(CommandError::StepFailed { message: format!("nothing was changed: {}", problems.join(". ")) });
        }
        let names = escaped(&arguments.join(", "));
        let consequences =
            format!("These accounts lose their passwords and logins, and go to whoever has that name there: {names}");
        confirm::ask(&consequences, yes)?;

        let mut combined = Steps::default();
        let mut failures = Vec::new();
        for argument in arguments {
            let (account, external_name) = argument.split_once('=').unwrap_or((argument, argument));
            let answer = self.ask_for_steps(match target {
                LinkTarget::Directory => SignIn::LinkToDirectory(account.into(), external_name.into()),
                LinkTarget::Provider => SignIn::LinkToProvider(account.into(), external_name.into()),
            })?;
            combined.steps.extend(answer.steps);
            if let Some(error) = answer.error {
                failures.push(format!("{account}: {error}"));
            }
        }

        if !failures.is_empty() {
            combined.error = Some(failures.join(". "));
        }
        into_output(combined)
    }

    /// Runs `node sign-in ldap sync`. If the set of missing people changes while the operator is confirming it, the operator
    /// is asked again.
    fn sync(&self, yes: bool) -> Result<Output, CommandError> {
        let mut answer = self.ask_for_steps(SignIn::Sync(Vec::new()))?;
        while !answer.unconfirmed.is_empty() {
            let names = escaped(&answer.unconfirmed.join(", "));
            confirm::ask(&format!("This suspends and logs out those whom the directory does not list: {names}"), yes)?;
            answer = self.ask_for_steps(SignIn::Sync(answer.unconfirmed))?;
        }
        into_output(answer)
    }

    /// Sends `request` to the node, and formats the steps that the node reports as the command's output.
    pub(super) fn run_steps(&self, request: SignIn) -> Result<Output, CommandError> {
        into_output(self.ask_for_steps(request)?)
    }

    fn ask_for_steps(&self, request: SignIn) -> Result<Steps, CommandError> {
        self.ask(Action::SignIn { request: request.into() })
    }
}

/// Formats the successful steps as a table. If a step has failed, the table is printed to standard error instead, and the
/// failure is returned.
fn into_output(Steps { steps, error, .. }: Steps) -> Result<Output, CommandError> {
    let objects = steps.iter().map(|Step { name, result }| json!({ "name": name, "result": result })).collect();
    let text = table(steps.into_iter().map(|Step { name, result }| [name, result]));

    if let Some(message) = error {
        text.lines().for_each(terminal::print_error);
        terminal::flush();
        return Err(CommandError::StepFailed { message });
    }
    Ok(Output { text, objects, list: Some("steps"), ..Output::default() })
}
