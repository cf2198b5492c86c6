-- What release 0.2.0 adds to the baseline schema. It follows the conventions of schema.sql.

---- Sign-in (docs/adr/0070) ----

-- Attempts at directory passwords that have failed, or whose result is not known yet.
CREATE TABLE failed_logins (
    id         INTEGER PRIMARY KEY,
    -- A `chat_state::sign_in::Target`. The person is as in `users.password_hash`, and NULL for an unknown name.
    name       INTEGER NOT NULL,
    person     TEXT,
    -- A `chat_state::sign_in::FailedLogin`.
    network    TEXT    NOT NULL,
    session    INTEGER,
    time_ms    INTEGER NOT NULL,
    -- Time of the target's newest attempt. All its rows expire together, as the count of a directory does.
    last_ms    INTEGER NOT NULL,
    is_repeat  INTEGER NOT NULL,
    -- 1 if no attempt is left for unknown clients after this one.
    pauses     INTEGER NOT NULL
);
CREATE INDEX failed_logins_by_name ON failed_logins (name);
CREATE INDEX failed_logins_by_person ON failed_logins (person) WHERE person IS NOT NULL;
CREATE INDEX failed_logins_by_network ON failed_logins (network, is_repeat, last_ms);
CREATE INDEX failed_logins_by_age ON failed_logins (last_ms);

-- The last few networks from which the directory has accepted a person's password.
CREATE TABLE known_networks (
    identity  TEXT    NOT NULL,
    network   TEXT    NOT NULL,
    time_ms   INTEGER NOT NULL,
    PRIMARY KEY (identity, network)
) WITHOUT ROWID;

-- A `chat_state::sign_in::SourceNames` for each external account whose names are known.
CREATE TABLE source_names (
    user      INTEGER PRIMARY KEY REFERENCES users (id),
    login     TEXT    NOT NULL,
    username  TEXT    NOT NULL,
    nickname  TEXT    NOT NULL
);

-- Imported accounts that wait for the first directory login of their owners.
CREATE TABLE directory_reservations (
    -- The owner's id or login name in the directory, in lower case.
    key   TEXT    PRIMARY KEY,
    user  INTEGER NOT NULL UNIQUE REFERENCES users (id)
) WITHOUT ROWID;

---- Boards (docs/adr/0078) ----

-- Devices that may use the device link on the main port. A row lasts as long as that of its device.
CREATE TABLE boards (
    device  INTEGER PRIMARY KEY REFERENCES devices (id)
);

---- Alarms (docs/adr/0079) ----

-- A `chat_state::alarm::Alarms` in postcard; NULL for a room that was never an alarm room.
ALTER TABLE rooms ADD COLUMN alarms BLOB;
CREATE INDEX rooms_with_alarms ON rooms (id) WHERE alarms IS NOT NULL;

---- Calls (docs/adr/0080) ----

-- The URL that clients post to start a meeting. There is no row while none is set.
CREATE TABLE meeting_url (
    id   INTEGER PRIMARY KEY CHECK (id = 0),
    url  TEXT    NOT NULL
);

---- Reports ----

-- A `chat_state::admin::ReportContext`. It is deleted with its report. A report from release 0.1.0 has no row.
CREATE TABLE report_contexts (
    report     INTEGER PRIMARY KEY REFERENCES reports (id),
    forwarded  INTEGER NOT NULL,
    -- Number of a `wire::v2::room::Act` for a notice; otherwise 0.
    act        INTEGER NOT NULL,
    -- The id that the picture has, or had, in `pictures`; 0 for none.
    picture    INTEGER NOT NULL,
    room_name  TEXT    NOT NULL,
    -- A copy of the picture; NULL for none.
    jpeg       BLOB
);
CREATE INDEX report_contexts_by_picture ON report_contexts (picture) WHERE picture > 0;

---- The servers ----

-- A `chat_state::time::VerifiedDate`. There is no row before the first checkpoint (docs/adr/0071).
CREATE TABLE verified_date (
    id          INTEGER PRIMARY KEY CHECK (id = 0),
    time_ms     INTEGER NOT NULL,
    has_jumped  INTEGER NOT NULL
);

-- The number of backups that administrators have asked for. There is no row before the first.
CREATE TABLE backup_requests (
    id     INTEGER PRIMARY KEY CHECK (id = 0),
    count  INTEGER NOT NULL
);

-- The rows of `wire::v2::admin::AdminAct::ReplaceServer`, which every administrator's client polls for.
CREATE INDEX audit_replacements ON audit (time_ms) WHERE act = 44;
