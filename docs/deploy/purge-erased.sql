-- Removes erased customers from PostgreSQL's files, and so from later backups. Run it as a superuser:
--   psql -d hundi -f purge-erased.sql
-- Each table is locked while it is rewritten, and needs room for a copy. See docs/operating/recovery.md.
\set ON_ERROR_STOP on

-- The journal's tables are large, and hold no personal data.
CREATE TEMPORARY VIEW personal AS
SELECT oid::regclass AS name FROM pg_class
WHERE relkind = 'r' AND relnamespace = (SELECT relnamespace FROM pg_class WHERE relname = 'register_migration')
    AND relname NOT IN ('journal', 'entry', 'mention', 'record', 'snapshot', 'standing', 'told', 'head');

-- Statistics hold sample values. The planner needs them only for keys and states.
SELECT format('ALTER TABLE %s ALTER %I SET STATISTICS 0', name, attname)
FROM personal JOIN pg_attribute ON attrelid = name
WHERE attname = 'shown' OR atttypid = 'text'::regtype AND attname NOT IN ('kind', 'state') \gexec
DELETE FROM pg_statistic WHERE starelid IN (SELECT name FROM personal);

SELECT format('VACUUM (FULL, ANALYZE) %s', name) FROM personal \gexec
VACUUM FULL pg_statistic;
CHECKPOINT;
