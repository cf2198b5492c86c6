-- Format 18: replies, mentions, edits and reactions (docs/adr/0053).

-- One row for each undeleted message that has any of these, so that an ordinary message writes nothing here, and a
-- reaction does not rewrite a long text.
CREATE TABLE details (
    conversation  INTEGER NOT NULL,
    number        INTEGER NOT NULL,
    reply_to      INTEGER NOT NULL DEFAULT 0,
    -- User ids, postcard; NULL for none.
    mentions      BLOB,
    -- Numbers of the last edit or reaction, and of the last edit.
    changed       INTEGER NOT NULL DEFAULT 0,
    edited        INTEGER NOT NULL DEFAULT 0,
    edited_ms     INTEGER NOT NULL DEFAULT 0,
    -- Each emoji with its number of rows in `reactions`, in the order of first use, postcard; NULL for none.
    counts        BLOB,
    PRIMARY KEY (conversation, number)
) WITHOUT ROWID;
CREATE INDEX details_by_change ON details (conversation, changed) WHERE changed > 0;
-- The search index follows edits.
CREATE INDEX details_by_edit ON details (edited) WHERE edited > 0;

CREATE TABLE reactions (
    conversation  INTEGER NOT NULL,
    number        INTEGER NOT NULL,
    emoji         TEXT    NOT NULL,
    user          INTEGER NOT NULL REFERENCES users (id),
    PRIMARY KEY (conversation, number, emoji, user)
) WITHOUT ROWID;
