-- Holdfast's objects in PostgreSQL. The script is idempotent and uses the first schema of the search path.

-- Tokens follow the order of grants only if sessions cache no values.
CREATE SEQUENCE IF NOT EXISTS holdfast_tokens AS bigint CACHE 1 NO CYCLE;

CREATE TABLE IF NOT EXISTS holdfast_locks (
    namespace  text        NOT NULL,
    name       bytea       NOT NULL, -- UTF-8, because text cannot store NUL
    owner      text,                 -- the owner ID, or NULL after a release
    token      bigint      NOT NULL,
    expires_at timestamptz NOT NULL, -- when the lock becomes free, or became free
    waiters    text[]      NOT NULL, -- 'CHANNEL:NUMBER' for each waiting client, in order of arrival
    overtaken  integer     NOT NULL, -- how many callers that do not wait went ahead of the first waiter
    PRIMARY KEY (namespace, name)
);

-- Applies one operation to one lock. The caller must use READ COMMITTED.
--
--   operation   argument            effect
--   try         -                   grants a free lock; may go ahead of the first waiter three times
--   acquire     waiter ID, or NULL  grants a free lock in queue order, or adds the waiter to the queue
--   hand-over   previous owner ID   grants a lock that the previous owner holds
--   renew       token               extends the lease to at least millis from now
--   expire      token               ends the lease exactly millis from now
--   check       token               changes nothing
--   release     -                   frees the lock and notifies the first waiter
--   leave       waiter ID           removes the waiter from the queue
--
-- Returns the token if the owner holds the lock, or held it until this release. For a busy lock, try and acquire
-- return the negated milliseconds until it may be free. All other results are 0.
CREATE OR REPLACE FUNCTION holdfast_apply_v1(
    operation text, lock_namespace text, lock_name bytea, owner_id text, millis bigint, argument text)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    turn CONSTANT interval := '500 ms';
    l record;
    t timestamptz;
    lease_end timestamptz;
    missed integer;
    result bigint := 0;
BEGIN
    -- A standby's copy of the table may be out of date, so it must not even answer a check.
    IF current_setting('transaction_read_only')::boolean THEN
        RAISE read_only_sql_transaction USING MESSAGE = 'the server is read-only or a standby';
    END IF;
    -- The first lock keeps setval away from nextval. The second serializes the operations on a name even while it
    -- has no row, so a token is always drawn after the previous grant has committed.
    PERFORM pg_advisory_xact_lock_shared(1752132708, 1),
            pg_advisory_xact_lock(hashtextextended(lock_namespace || '/' || encode(lock_name, 'hex'), 0));
    SELECT owner, token, expires_at, waiters, overtaken INTO l
        FROM holdfast_locks WHERE namespace = lock_namespace AND name = lock_name;
    -- Unlike now(), this time is later than any wait for those locks.
    t := clock_timestamp();
    lease_end := t + millis * interval '1 ms';

    IF NOT FOUND THEN
        l.waiters := '{}';
        l.overtaken := 0;
    ELSIF l.owner IS NULL OR l.expires_at <= t THEN
        -- A free lock is reserved for each waiter for one turn. Waiters that missed their turn are dropped.
        l.owner := NULL;
        l.expires_at := least(l.expires_at, t);
        missed := least(floor(extract(epoch FROM t - l.expires_at) / extract(epoch FROM turn)), cardinality(l.waiters));
        IF missed > 0 THEN
            l.waiters := l.waiters[missed + 1:];
            l.expires_at := l.expires_at + missed * turn;
            l.overtaken := 0;
        END IF;
    END IF;

    IF operation IN ('renew', 'expire', 'check') THEN
        -- The token distinguishes the grant from one that a late duplicate of its request obtained after a revocation.
        IF l.owner IS DISTINCT FROM owner_id OR l.token <> argument::bigint THEN
            RETURN 0;
        ELSIF operation = 'check' THEN
            RETURN l.token;
        END IF;
        l.expires_at := CASE operation WHEN 'renew' THEN greatest(l.expires_at, lease_end) ELSE lease_end END;
        result := l.token;
    ELSIF operation = 'release' THEN
        IF l.owner = owner_id THEN
            l.owner := NULL;
            l.expires_at := t;
            result := l.token;
        ELSIF l.owner IS NOT NULL OR l.token IS NULL OR l.waiters <> '{}' THEN
            RETURN 0;
        END IF;
    ELSIF operation = 'leave' THEN
        IF argument <> ALL (l.waiters) THEN
            RETURN 0;
        ELSIF argument = l.waiters[1] THEN
            l.overtaken := 0;
            l.expires_at := CASE WHEN l.owner IS NULL THEN t ELSE l.expires_at END;
        END IF;
        l.waiters := array_remove(l.waiters, argument);
    ELSIF l.owner = owner_id THEN
        -- A repeated try, acquire or hand-over.
        l.expires_at := greatest(l.expires_at, lease_end);
        result := l.token;
    ELSIF (CASE operation
            WHEN 'try' THEN l.owner IS NULL AND l.overtaken < 3
            WHEN 'acquire' THEN l.owner IS NULL AND (l.waiters = '{}' OR l.waiters[1] = argument)
            WHEN 'hand-over' THEN l.owner = argument END) THEN
        IF operation = 'acquire' THEN
            l.waiters := l.waiters[2:];
            l.overtaken := 0;
        ELSIF operation = 'try' AND l.waiters <> '{}' THEN
            l.overtaken := l.overtaken + 1;
        END IF;
        result := nextval('holdfast_tokens');
        INSERT INTO holdfast_locks (namespace, name, owner, token, expires_at, waiters, overtaken)
            VALUES (lock_namespace, lock_name, owner_id, result, lease_end, l.waiters, l.overtaken)
            ON CONFLICT (namespace, name) DO UPDATE SET owner = owner_id, token = result, expires_at = lease_end,
                waiters = l.waiters, overtaken = l.overtaken;
        RETURN result;
    ELSIF operation = 'hand-over' THEN
        RETURN 0;
    ELSE
        result := -ceil(1000 * extract(epoch FROM l.expires_at - t + CASE WHEN l.owner IS NULL THEN turn ELSE '0' END));
        IF argument IS NULL OR argument = ANY (l.waiters) OR cardinality(l.waiters) >= 1000 THEN
            RETURN result;
        END IF;
        l.waiters := l.waiters || argument;
    END IF;

    IF l.owner IS NULL AND l.waiters = '{}' THEN
        DELETE FROM holdfast_locks WHERE namespace = lock_namespace AND name = lock_name;
    ELSE
        UPDATE holdfast_locks SET owner = l.owner, expires_at = l.expires_at, waiters = l.waiters, overtaken = l.overtaken
            WHERE namespace = lock_namespace AND name = lock_name;
    END IF;
    IF NOT FOUND THEN
        -- An operator, or the cleanup of expired rows, deleted the row after it was read.
        RETURN 0;
    ELSIF l.owner IS NULL AND l.waiters <> '{}' AND operation IN ('release', 'leave') THEN
        PERFORM pg_notify(split_part(l.waiters[1], ':', 1), l.waiters[1]);
    END IF;
    RETURN result;
END
$$;
