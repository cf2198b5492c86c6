-- The current CA and, during a rotation, its successor. Their keys are never here.
CREATE TABLE authorities (
    number       INTEGER PRIMARY KEY,
    certificate  BLOB    NOT NULL,
    -- 0 offered, 1 adopted, 2 the only one.
    stage        INTEGER NOT NULL
);
