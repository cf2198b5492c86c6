-- Format 15: rooms (docs/adr/0048). They share the table `messages` and the ids of conversations, and nothing else.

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
    topic         TEXT    NOT NULL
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

-- A `chat_state::room::Notice` in postcard, for a message with sender 0.
ALTER TABLE messages ADD COLUMN notice BLOB;

-- Members of rooms sync the names of everybody.
CREATE INDEX users_by_shown ON users (shown) WHERE shown > 0;
