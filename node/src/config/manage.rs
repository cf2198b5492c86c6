//! The subcommands of `node account`. Doc comments are the text of `--help`.

use clap::Subcommand;

/// Commands for user accounts.
#[derive(Debug, Subcommand)]
pub enum AccountCommand {
    /// The commands that `chat admin account` has too.
    #[command(flatten)]
    Shared(admin_cli::args::AccountCommand),
    /// Create an account, even if sign-up is closed, and print a link with which its owner chooses a password
    Add {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
        /// Name that others see [default: the user name]
        #[arg(long, value_name = "TEXT")]
        nickname: Option<String>,
        /// Read the password from standard input, and print no link
        #[arg(long)]
        password_stdin: bool,
        /// Make the account an administrator
        #[arg(long)]
        admin: bool,
        /// Create a bot, and print the token that it uses as its password
        #[arg(long, conflicts_with_all = ["password_stdin", "admin"])]
        bot: bool,
    },
    /// Give an account a temporary password and log out all its devices, for clients that cannot open a link
    Password {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
    },
    /// Link accounts to the directory or provider. They keep their history, and lose their passwords and logins
    Link {
        /// Each user name here, with the name in the directory if that differs
        #[arg(value_name = "NAME[=THERE]", required = true)]
        accounts: Vec<String>,
        /// Link to the provider. THERE is then the claim `sub`
        #[arg(long)]
        oidc: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Make a linked account a local one, log it out, and print a link with which its owner chooses a password
    Unlink {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Print a link that logs one device in, even while the directory or provider is down
    LoginLink {
        /// User name of the account
        #[arg(value_name = "NAME")]
        account: String,
    },
    /// After a theft: revoke all logins, passwords, links, bot tokens, webhooks and join codes, and print reset links
    RevokeAll {
        /// Keep the passwords of people. The thief has their hashes, and may have set some
        #[arg(long)]
        keep_passwords: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Log out every device of every account. Passwords, links and bot tokens stay valid
    LogoutAll {
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}
