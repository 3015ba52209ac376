-- The journal of one bank. Statements here and in the engine are those that PostgreSQL, CockroachDB and YugabyteDB
-- share; each can be carried out again, since not every one of them undoes what was begun.

-- How far the journal goes ('journal'), and up to where events are found by what they are about ('archive'). Whoever
-- adds to either holds its row.
CREATE TABLE IF NOT EXISTS head (
    name    TEXT PRIMARY KEY,
    number  BIGINT NOT NULL,
    network BYTEA NOT NULL
);

-- Events that follow on one another, under the number of the first. All rows of a unit of work have its mark.
CREATE TABLE IF NOT EXISTS journal (
    first  BIGINT PRIMARY KEY,
    mark   BIGINT NOT NULL,
    events BYTEA NOT NULL
);

-- The last word on what is paid: each entry is there once, and so is each place in a log. Of payments that contradict
-- each other several may be there: they have no place.
CREATE TABLE IF NOT EXISTS entry (
    hash     BYTEA PRIMARY KEY,
    author   BYTEA NOT NULL,
    sequence BIGINT,
    number   BIGINT NOT NULL,
    CONSTRAINT entry_place UNIQUE (author, sequence)
);

-- What else events are about: a topic's short form, and the numbers of events about it, from the first on.
CREATE TABLE IF NOT EXISTS mention (
    topic   BIGINT NOT NULL,
    first   BIGINT NOT NULL,
    numbers BYTEA NOT NULL,
    PRIMARY KEY (topic, first)
);

-- The newest of every record that the bank signed, and the last event of the unit of work that it came with.
CREATE TABLE IF NOT EXISTS record (
    place  BYTEA PRIMARY KEY,
    number BIGINT NOT NULL,
    item   BYTEA NOT NULL
);
CREATE INDEX IF NOT EXISTS record_number ON record (number);

-- What people call a customer. A row may go.
CREATE TABLE IF NOT EXISTS account (
    customer BYTEA PRIMARY KEY,
    shown    BYTEA NOT NULL
);

-- The bank's state after event `last`, cut in parts.
CREATE TABLE IF NOT EXISTS snapshot (
    last  BIGINT NOT NULL,
    part  BIGINT NOT NULL,
    parts BIGINT NOT NULL,
    bytes BYTEA NOT NULL,
    PRIMARY KEY (last, part)
);
