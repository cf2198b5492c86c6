-- Format 16: administration (docs/adr/0049).

-- A `chat_state::admin::Flags`.
ALTER TABLE users ADD COLUMN admin INTEGER NOT NULL DEFAULT 0;
ALTER TABLE users ADD COLUMN suspended INTEGER NOT NULL DEFAULT 0;
ALTER TABLE users ADD COLUMN bot INTEGER NOT NULL DEFAULT 0;
ALTER TABLE users ADD COLUMN erasing INTEGER NOT NULL DEFAULT 0;
ALTER TABLE users ADD COLUMN reset_ms INTEGER NOT NULL DEFAULT 0;
CREATE INDEX users_admins ON users (id) WHERE admin;
CREATE INDEX users_erasing ON users (id) WHERE erasing;
-- The covering index for user search gains a column.
DROP INDEX users_searched;
CREATE INDEX users_searched ON users (name, search, nickname_search, nickname, bot, deleted_ms) WHERE deleted_ms IS NULL;

-- A `chat_state::room::Retention`.
ALTER TABLE rooms ADD COLUMN days INTEGER NOT NULL DEFAULT 0;
ALTER TABLE rooms ADD COLUMN expired INTEGER NOT NULL DEFAULT 0;

-- Settings of the cluster. One that was never set has no row.
CREATE TABLE policy (
    -- Number of a `wire::v2::admin::Setting`.
    setting  INTEGER PRIMARY KEY,
    value    INTEGER NOT NULL
);

-- Invitations and password reset links. One that is used up or revoked has no row.
CREATE TABLE invitations (
    -- SHA-256 of the code.
    digest      BLOB    PRIMARY KEY,
    -- 0 for an operator.
    by          INTEGER NOT NULL,
    -- The user whose password it resets; 0 for an invitation to sign up.
    user        INTEGER NOT NULL,
    -- 1 if it creates the first administrator.
    admin       INTEGER NOT NULL,
    uses        INTEGER NOT NULL,
    created_ms  INTEGER NOT NULL,
    expires_ms  INTEGER NOT NULL,
    -- Ids of the rooms to join, postcard.
    rooms       BLOB    NOT NULL
) WITHOUT ROWID;
CREATE INDEX invitations_by_user ON invitations (user);
CREATE INDEX invitations_by_end ON invitations (expires_ms);

-- Open reports. AUTOINCREMENT, so that a late request cannot resolve another report under the same id.
CREATE TABLE reports (
    id            INTEGER PRIMARY KEY AUTOINCREMENT,
    time_ms       INTEGER NOT NULL,
    by            INTEGER NOT NULL REFERENCES users (id),
    conversation  INTEGER NOT NULL,
    number        INTEGER NOT NULL,
    sender        INTEGER NOT NULL REFERENCES users (id),
    reason        TEXT    NOT NULL,
    text          TEXT    NOT NULL
);

-- The audit log. In `by`, `user`, `room` and `setting`, 0 stands for an operator or for none.
CREATE TABLE audit (
    id         INTEGER PRIMARY KEY,
    time_ms    INTEGER NOT NULL,
    by         INTEGER NOT NULL,
    -- Number of a `wire::v2::admin::AdminAct`.
    act        INTEGER NOT NULL,
    user       INTEGER NOT NULL,
    room       INTEGER NOT NULL,
    setting    INTEGER NOT NULL,
    value      INTEGER NOT NULL,
    room_name  TEXT    NOT NULL,
    -- A `chat_state::admin::AuditClass`, and the position of the row in it.
    class      INTEGER NOT NULL,
    position   INTEGER NOT NULL
);
CREATE INDEX audit_by_class ON audit (class, position);

-- A `chat_state::admin::ImportProgress`. The row of a finished import stays, so that no file is imported twice.
CREATE TABLE imports (
    -- SHA-256 of the file.
    digest              BLOB    PRIMARY KEY,
    first_user          INTEGER NOT NULL,
    people              INTEGER NOT NULL,
    first_conversation  INTEGER NOT NULL,
    conversations       INTEGER NOT NULL,
    had_accounts        INTEGER NOT NULL,
    items               INTEGER NOT NULL,
    position            INTEGER NOT NULL
) WITHOUT ROWID;
