-- Baseline schema of state.db. Once released it never changes: later changes are migrations (schema.rs).
--
-- Ids and counters are u64 in Rust, and stored bit by bit in SQLite's i64. Columns that end in `_ms` are milliseconds
-- since 1970, UTC. Foreign keys are documentation, and are not enforced.
--
-- A column named `changed` holds a change number (docs/adr/0012): the position of the row's last change in one
-- cluster-wide order, or 0 if there was none. Sync reads the rows whose number is above a device's cursor.

---- Replication ----

-- Position of this state in the Raft log, and the next ids. It has one row.
CREATE TABLE progress (
    only               INTEGER PRIMARY KEY CHECK (only = 0),
    -- Log ids (term, node, index) of the last applied entry and of the membership, postcard; NULL before the first.
    applied            BLOB,
    membership_log_id  BLOB,
    membership         BLOB    NOT NULL,
    state_hash         BLOB    NOT NULL,
    next_user          INTEGER NOT NULL,
    next_conversation  INTEGER NOT NULL,
    -- Next change number. Message ids are change numbers too.
    next_message       INTEGER NOT NULL,
    -- Highest cluster version of any applied entry. Releases that support only lower versions cannot use this state.
    cluster_version    INTEGER NOT NULL DEFAULT 0
);

-- Last sequence number of each writer, a client device or a node. It makes writes idempotent (docs/adr/0004).
CREATE TABLE writers (
    device    INTEGER PRIMARY KEY,
    epoch     INTEGER NOT NULL,
    last_seq  INTEGER NOT NULL
);

-- Outcomes of each writer's latest commands, from which retries are answered. One row per run, postcard.
CREATE TABLE kept_runs (
    device     INTEGER NOT NULL,
    first_seq  INTEGER NOT NULL,
    count      INTEGER NOT NULL,
    outcomes   BLOB    NOT NULL,
    PRIMARY KEY (device, first_seq)
) WITHOUT ROWID;

-- Gaps in the change numbers, which a lost history may have used. A cursor in a gap gets `resync` (docs/adr/0045).
CREATE TABLE skipped_numbers (
    -- Random id of the gap.
    life   BLOB    PRIMARY KEY,
    -- Last number before the gap, and first number after it.
    after  INTEGER NOT NULL,
    next   INTEGER NOT NULL
) WITHOUT ROWID;

---- Accounts ----

-- A deleted account keeps its row, because its messages still refer to it.
CREATE TABLE users (
    id               INTEGER PRIMARY KEY,
    name             TEXT    NOT NULL,
    nickname         TEXT    NOT NULL,
    -- Argon2id in PHC text, or an external identity (`chat_state::sign_in`); NULL once deleted.
    password_hash    TEXT,
    view_limit       INTEGER NOT NULL,
    created_ms       INTEGER NOT NULL,
    -- NULL while the account exists.
    deleted_ms       INTEGER,
    changed          INTEGER NOT NULL DEFAULT 0,
    -- Keys of the name for lookup, look-alike detection and search, and the search key of the nickname
    -- (docs/adr/0023). They are never NULL in a committed state.
    fold             TEXT,
    skeleton         TEXT,
    search           TEXT,
    nickname_search  TEXT,
    -- Number of the last change that other users may see, which excludes settings.
    shown            INTEGER NOT NULL DEFAULT 0,
    -- A `chat_state::admin::Flags`.
    admin            INTEGER NOT NULL DEFAULT 0,
    suspended        INTEGER NOT NULL DEFAULT 0,
    bot              INTEGER NOT NULL DEFAULT 0,
    erasing          INTEGER NOT NULL DEFAULT 0,
    reset_ms         INTEGER NOT NULL DEFAULT 0,
    promoted_ms      INTEGER NOT NULL DEFAULT 0,
    left_directory   INTEGER NOT NULL DEFAULT 0,
    -- The user who has added this webhook; 0 for other accounts. It stays when the webhook is revoked.
    creator          INTEGER NOT NULL DEFAULT 0,
    picture          INTEGER NOT NULL DEFAULT 0,
    status           TEXT    NOT NULL DEFAULT '',
    -- A `chat_state::sign_in::SecondFactor`, postcard.
    second_factor    BLOB
);
CREATE UNIQUE INDEX users_by_name ON users (name) WHERE deleted_ms IS NULL;
-- These two include deleted accounts, whose names stay reserved for a while.
CREATE INDEX users_by_fold ON users (fold);
CREATE INDEX users_by_skeleton ON users (skeleton);
-- Covering index for user search.
CREATE INDEX users_searched ON users (name, search, nickname_search, nickname, bot, deleted_ms)
    WHERE deleted_ms IS NULL;
-- Members of rooms sync the names of everybody.
CREATE INDEX users_by_shown ON users (shown) WHERE shown > 0;
CREATE INDEX users_linked ON users (password_hash) WHERE substr(password_hash, 2, 8) = 'external';
CREATE INDEX users_admins ON users (id) WHERE admin;
CREATE INDEX users_erasing ON users (id) WHERE erasing;
CREATE INDEX users_by_creator ON users (creator) WHERE creator > 0;

-- The pictures of users and rooms. One of `user` and `room` is 0.
CREATE TABLE pictures (
    id    INTEGER PRIMARY KEY,
    user  INTEGER NOT NULL,
    room  INTEGER NOT NULL,
    jpeg  BLOB    NOT NULL
);
CREATE UNIQUE INDEX pictures_by_owner ON pictures (user, room);

-- User names that accounts had before they were renamed.
CREATE TABLE former_names (
    user      INTEGER NOT NULL REFERENCES users (id),
    name      TEXT    NOT NULL,
    fold      TEXT    NOT NULL,
    skeleton  TEXT    NOT NULL,
    until_ms  INTEGER NOT NULL,
    PRIMARY KEY (fold, user)
) WITHOUT ROWID;
CREATE INDEX former_names_by_skeleton ON former_names (skeleton);

-- Client installations. A logged-out device keeps its row as a tombstone, until it is among a user's oldest.
CREATE TABLE devices (
    id          INTEGER PRIMARY KEY,
    user        INTEGER NOT NULL REFERENCES users (id),
    name        TEXT    NOT NULL,
    created_ms  INTEGER NOT NULL,
    -- Last recorded use.
    seen_ms     INTEGER NOT NULL,
    -- NULL while it is logged in.
    revoked_ms  INTEGER,
    -- 1 if it represents all legacy clients of the user at the address in `name`.
    legacy      INTEGER NOT NULL DEFAULT 0,
    -- When the password was last entered on it.
    password_ms INTEGER NOT NULL DEFAULT 0
);
CREATE INDEX devices_by_user ON devices (user) WHERE revoked_ms IS NULL;
-- For pruning tombstones.
CREATE INDEX devices_revoked_by_user ON devices (user, revoked_ms, id) WHERE revoked_ms IS NOT NULL;
-- For device expiry.
CREATE INDEX devices_by_use ON devices (seen_ms) WHERE revoked_ms IS NULL;

-- SHA-256 of the tokens of devices that are logged in, or were logged out deliberately.
CREATE TABLE device_tokens (
    hash    BLOB    PRIMARY KEY,
    device  INTEGER NOT NULL REFERENCES devices (id),
    -- A `chat_state::state::TokenRole`.
    role    INTEGER NOT NULL,
    -- Increases with each token that takes a role.
    rank    INTEGER NOT NULL
) WITHOUT ROWID;
CREATE INDEX device_tokens_by_device ON device_tokens (device);

-- A `chat_state::push::Subscription` (docs/adr/0066). It is deleted when its device is logged out.
CREATE TABLE push_subscriptions (
    device    INTEGER PRIMARY KEY REFERENCES devices (id),
    user      INTEGER NOT NULL REFERENCES users (id),
    paused    INTEGER NOT NULL,
    silent    INTEGER NOT NULL,
    hide_text INTEGER NOT NULL,
    keys      BLOB,
    endpoint  TEXT NOT NULL UNIQUE
);
CREATE INDEX push_subscriptions_by_user ON push_subscriptions (user, paused);

-- Addresses from which legacy clients may act for a user without a password.
CREATE TABLE bound_addresses (
    user      INTEGER NOT NULL REFERENCES users (id),
    -- IPv6, 16 bytes; an IPv4 address is mapped.
    address   BLOB    NOT NULL,
    until_ms  INTEGER NOT NULL,
    -- The process that accepted the login. When it is gone, other nodes let clients at the address continue.
    node      INTEGER NOT NULL DEFAULT 0,
    epoch     INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (user, address)
) WITHOUT ROWID;
CREATE INDEX bound_addresses_by_address ON bound_addresses (address, until_ms);
CREATE INDEX bound_addresses_by_end ON bound_addresses (until_ms);

-- Rows of all small tables that are synced between the devices of one user (docs/adr/0047).
CREATE TABLE records (
    owner    INTEGER NOT NULL REFERENCES users (id),
    -- Name of the small table.
    name     TEXT    NOT NULL,
    key      INTEGER NOT NULL,
    -- 0 marks a tombstone.
    value    INTEGER NOT NULL,
    changed  INTEGER NOT NULL,
    PRIMARY KEY (owner, name, key)
) WITHOUT ROWID;
CREATE INDEX records_by_change ON records (owner, changed);

---- Conversations ----

CREATE TABLE conversations (
    id           INTEGER PRIMARY KEY,
    legacy_id    TEXT    NOT NULL UNIQUE,
    -- The two users of a direct conversation, smaller id first, and equal for notes to self; NULL for a group.
    low          INTEGER,
    high         INTEGER,
    -- Highest message number that was assigned.
    last_number  INTEGER NOT NULL,
    created_ms   INTEGER NOT NULL,
    -- Number of its creation.
    changed      INTEGER NOT NULL DEFAULT 0
);
CREATE UNIQUE INDEX conversations_by_pair ON conversations (low, high) WHERE low IS NOT NULL;

CREATE TABLE members (
    conversation     INTEGER NOT NULL REFERENCES conversations (id),
    user             INTEGER NOT NULL REFERENCES users (id),
    -- Read and delivery receipts, as message numbers, and the number of their last change.
    read_mark        INTEGER NOT NULL,
    delivered_mark   INTEGER NOT NULL DEFAULT 0,
    changed          INTEGER NOT NULL DEFAULT 0,
    -- Last message that the member has cleared from their own view, and the number of that change.
    cleared          INTEGER NOT NULL DEFAULT 0,
    cleared_changed  INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (conversation, user)
) WITHOUT ROWID;
CREATE INDEX members_by_user ON members (user);

CREATE TABLE messages (
    -- Its change number. It increases across the cluster, so every insert is an append.
    id            INTEGER PRIMARY KEY,
    conversation  INTEGER NOT NULL REFERENCES conversations (id),
    number        INTEGER NOT NULL,
    sender        INTEGER NOT NULL REFERENCES users (id),
    time_ms       INTEGER NOT NULL,
    -- 1 marks a tombstone, whose text is empty.
    deleted       INTEGER NOT NULL DEFAULT 0,
    -- The write that created it, so that a retry is recognised even days later.
    device        INTEGER NOT NULL,
    epoch         INTEGER NOT NULL,
    seq           INTEGER NOT NULL,
    -- It may be long, so it follows the columns that are read without it.
    text          TEXT    NOT NULL,
    -- Number of its deletion.
    changed       INTEGER NOT NULL DEFAULT 0,
    -- A `chat_state::room::Notice` in postcard, for a message with sender 0.
    notice        BLOB
);
-- Covers history, the newest message and the unread count.
CREATE UNIQUE INDEX messages_live ON messages (conversation, number, sender) WHERE deleted = 0;
CREATE INDEX messages_deleted ON messages (conversation, changed) WHERE deleted = 1;

-- Bytes of text per sender, for quotas. It is derived from `messages`, written lazily, and not in the state hash.
CREATE TABLE stored_text (
    user   INTEGER PRIMARY KEY,
    bytes  INTEGER NOT NULL,
    -- For a webhook, its creator, who is charged instead. It stays after the webhook is removed.
    payer  INTEGER
);

---- Replies, mentions, edits and reactions (docs/adr/0053) ----

-- One row for each undeleted message that has any of these, so that an ordinary message writes nothing here, and a
-- reaction does not rewrite a long text.
CREATE TABLE details (
    conversation  INTEGER NOT NULL,
    number        INTEGER NOT NULL,
    reply_to      INTEGER NOT NULL DEFAULT 0,
    -- User ids, postcard; NULL for none.
    mentions      BLOB,
    -- Numbers of the last revision, and of the last edit.
    changed       INTEGER NOT NULL DEFAULT 0,
    edited        INTEGER NOT NULL DEFAULT 0,
    edited_ms     INTEGER NOT NULL DEFAULT 0,
    -- Number of the last edit that has added mentions, and those, for push notifications.
    mentioned    INTEGER NOT NULL DEFAULT 0,
    new_mentions BLOB,
    -- Each emoji with its number of rows in `reactions`, in the order of first use, postcard; NULL for none.
    counts        BLOB,
    -- Attachments, postcard; NULL for none.
    files         BLOB,
    forwarded     INTEGER NOT NULL DEFAULT 0,
    pinned        INTEGER NOT NULL DEFAULT 0,
    -- Number of rows whose `reply_to` is this one.
    replies       INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (conversation, number)
) WITHOUT ROWID;
CREATE INDEX details_by_change ON details (conversation, changed) WHERE changed > 0;
-- The search index follows edits.
CREATE INDEX details_by_edit ON details (edited) WHERE edited > 0;
-- For the filters of a search.
CREATE INDEX details_pinned ON details (conversation, number) WHERE pinned;
CREATE INDEX details_with_files ON details (conversation, number) WHERE files IS NOT NULL;
CREATE INDEX details_with_mentions ON details (conversation, number) WHERE mentions IS NOT NULL;
CREATE INDEX details_by_reply ON details (conversation, reply_to, number) WHERE reply_to > 0;

CREATE TABLE reactions (
    conversation  INTEGER NOT NULL,
    number        INTEGER NOT NULL,
    emoji         TEXT    NOT NULL,
    user          INTEGER NOT NULL REFERENCES users (id),
    PRIMARY KEY (conversation, number, emoji, user)
) WITHOUT ROWID;

---- Rooms (docs/adr/0048). They share the table `messages` and the ids of conversations ----

CREATE TABLE rooms (
    id            INTEGER PRIMARY KEY,
    -- Highest message number that was assigned. A deleted room has 0 once all its messages are removed.
    last_number   INTEGER NOT NULL DEFAULT 0,
    -- Numbers of the last change that members see, and of the last deletion of a message.
    touched       INTEGER NOT NULL,
    revised       INTEGER NOT NULL DEFAULT 0,
    size          INTEGER NOT NULL,
    -- Floor of a new member; NULL if new members see no earlier message.
    history_from  INTEGER,
    public        INTEGER NOT NULL,
    announce      INTEGER NOT NULL,
    -- 0 live, 1 archived, 2 deleted.
    state         INTEGER NOT NULL,
    -- Number of the last change of the settings.
    changed       INTEGER NOT NULL,
    name          TEXT    NOT NULL,
    search        TEXT    NOT NULL,
    topic         TEXT    NOT NULL,
    -- A `chat_state::room::Retention`.
    days          INTEGER NOT NULL DEFAULT 0,
    expired       INTEGER NOT NULL DEFAULT 0,
    -- Who has last set the name or the topic, as the notices say; 0 if none has.
    named_by      INTEGER NOT NULL DEFAULT 0,
    picture       INTEGER NOT NULL DEFAULT 0
);
CREATE INDEX rooms_listed ON rooms (search) WHERE public AND state = 0;
-- It does not depend on `last_number`, so that a message updates no index of this table.
CREATE INDEX rooms_deleted ON rooms (id) WHERE state = 2;

-- The row of a former member stays, so that sync can tell their devices.
CREATE TABLE room_members (
    user       INTEGER NOT NULL REFERENCES users (id),
    room       INTEGER NOT NULL REFERENCES rooms (id),
    -- 1 banned, 2 out, 3 member, 4 moderator, 5 owner.
    role       INTEGER NOT NULL,
    -- Message numbers: the user sees nothing up to `floor`, and has read everything up to `read_mark`.
    floor      INTEGER NOT NULL,
    read_mark  INTEGER NOT NULL,
    -- Number of the change by which the user last became a member.
    joined     INTEGER NOT NULL,
    changed    INTEGER NOT NULL,
    PRIMARY KEY (user, room)
) WITHOUT ROWID;
CREATE INDEX room_members_by_role ON room_members (room, role, user);

-- The messages above `floor` and up to `last` were sent to a user who has left since, and who may still report them.
CREATE TABLE past_memberships (
    room  INTEGER NOT NULL,
    user  INTEGER NOT NULL,
    floor INTEGER NOT NULL,
    last  INTEGER NOT NULL,
    PRIMARY KEY (room, user, floor)
) WITHOUT ROWID;

---- Files (docs/adr/0055). Their bytes are in the directory `files` ----

CREATE TABLE files (
    id            INTEGER PRIMARY KEY,
    owner         INTEGER NOT NULL REFERENCES users (id),
    key           INTEGER NOT NULL,
    size          INTEGER NOT NULL,
    sha256        BLOB    NOT NULL,
    begun_ms      INTEGER NOT NULL,
    -- 1 once a majority of the voters has had the file.
    stored        INTEGER NOT NULL DEFAULT 0,
    -- 1 once it has a row in `attachments`. It is deleted with its last one.
    sent          INTEGER NOT NULL DEFAULT 0
);
-- With the size, so that a quota is summed up from the index alone.
CREATE INDEX files_by_owner ON files (owner, key, size);
CREATE INDEX files_unsent ON files (id) WHERE NOT sent;

-- The messages and reports that have a file. A row names either a message or a report.
CREATE TABLE attachments (
    file          INTEGER NOT NULL REFERENCES files (id),
    conversation  INTEGER NOT NULL DEFAULT 0,
    number        INTEGER NOT NULL DEFAULT 0,
    report        INTEGER NOT NULL DEFAULT 0,
    -- Sender of the message, if that did not own the file then. 0 for a report.
    forwarder     INTEGER,
    PRIMARY KEY (conversation, number, report, file)
) WITHOUT ROWID;
CREATE INDEX attachments_by_file ON attachments (file);
CREATE INDEX attachments_by_forwarder ON attachments (forwarder) WHERE forwarder IS NOT NULL;

---- Incoming webhooks (docs/adr/0056) ----

-- A `chat_state::room::Webhook`. One that is revoked has no row.
CREATE TABLE webhooks (
    user    INTEGER PRIMARY KEY REFERENCES users (id),
    -- SHA-256 of the code.
    digest  BLOB    NOT NULL UNIQUE,
    room    INTEGER NOT NULL,
    by      INTEGER NOT NULL
);
CREATE INDEX webhooks_by_room ON webhooks (room);
CREATE INDEX webhooks_by_creator ON webhooks (by);

-- Idempotency keys. Each new one removes some that have expired.
CREATE TABLE webhook_keys (
    user     INTEGER NOT NULL,
    -- SHA-256 of the key.
    key      BLOB    NOT NULL,
    message  INTEGER NOT NULL,
    time_ms  INTEGER NOT NULL,
    PRIMARY KEY (user, key)
) WITHOUT ROWID;
CREATE INDEX webhook_keys_by_time ON webhook_keys (time_ms);

---- Administration (docs/adr/0049) ----

-- Settings of the cluster. One that was never set has no row.
CREATE TABLE policy (
    -- Number of a `wire::v2::admin::Setting`.
    setting  INTEGER PRIMARY KEY,
    value    INTEGER NOT NULL
);

-- At most one row.
CREATE TABLE organisation (
    only  INTEGER PRIMARY KEY CHECK (only = 0),
    name  TEXT    NOT NULL
);

-- Invitations and password reset links. One that has ended keeps its row only if somebody has used it.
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
    rooms       BLOB    NOT NULL,
    label       TEXT    NOT NULL DEFAULT '',
    -- Not 0 for a login link.
    login_ms    INTEGER NOT NULL DEFAULT 0
) WITHOUT ROWID;
CREATE INDEX invitations_by_user ON invitations (user);
CREATE INDEX invitations_by_end ON invitations (expires_ms);

CREATE TABLE invitation_uses (
    digest  BLOB    NOT NULL REFERENCES invitations (digest),
    user    INTEGER NOT NULL REFERENCES users (id),
    PRIMARY KEY (digest, user)
) WITHOUT ROWID;

-- Open reports. AUTOINCREMENT, so that a late request cannot resolve another report under the same id.
CREATE TABLE reports (
    id            INTEGER PRIMARY KEY AUTOINCREMENT,
    time_ms       INTEGER NOT NULL,
    by            INTEGER NOT NULL REFERENCES users (id),
    conversation  INTEGER NOT NULL,
    number        INTEGER NOT NULL,
    sender        INTEGER NOT NULL,
    edited        INTEGER NOT NULL DEFAULT 0,
    webhook       TEXT    NOT NULL DEFAULT '',
    -- Attachments of the message and of the reporter, postcard; NULL for none.
    files         BLOB,
    screenshots   BLOB,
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

-- The values of `chat_state::admin::ImportKey`s. A row outlives what it refers to, so that no import brings that back.
CREATE TABLE import_keys (
    kind          INTEGER NOT NULL,
    conversation  INTEGER NOT NULL,
    key           INTEGER NOT NULL,
    value         INTEGER NOT NULL,
    PRIMARY KEY (kind, conversation, key)
) WITHOUT ROWID;

---- Cluster records (docs/adr/0064) ----

-- Only the nodes interpret the values. Secrets in them are encrypted.
CREATE TABLE cluster_records (
    id       INTEGER PRIMARY KEY,
    revision INTEGER NOT NULL,
    value    BLOB NOT NULL
) STRICT;

---- Cluster membership ----

CREATE TABLE join_codes (
    -- SHA-256 of the secret.
    hash        BLOB    PRIMARY KEY,
    expires_ms  INTEGER NOT NULL,
    -- Id of the node that has used the code.
    used_by     INTEGER
) WITHOUT ROWID;

-- The pinned key of each node. A certificate alone proves too little, because every voter can issue one.
CREATE TABLE node_keys (
    node  INTEGER PRIMARY KEY,
    -- SHA-256 of its public key (SubjectPublicKeyInfo, DER).
    key   BLOB    NOT NULL
);

-- Nodes that were removed from the cluster. Their ids are never readmitted.
CREATE TABLE removed_nodes (
    node     INTEGER PRIMARY KEY,
    name     TEXT    NOT NULL,
    -- Name of the server on which an operator requested the removal.
    by       TEXT    NOT NULL,
    time_ms  INTEGER NOT NULL
);

-- The current CA and, during a rotation, its successor. Their keys are never stored here.
CREATE TABLE authorities (
    number       INTEGER PRIMARY KEY,
    certificate  BLOB    NOT NULL,
    -- 0 offered, 1 adopted, 2 the only one.
    stage        INTEGER NOT NULL
);
