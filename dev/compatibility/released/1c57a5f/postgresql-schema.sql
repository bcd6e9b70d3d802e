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

-- Shared locks. Exclusive locks work without the rest of this script.
--
-- The readers of a lock form a group, which holdfast_apply_v1 sees as one holder: the lock's row has the first
-- reader's token G, the owner 'shared.G', and the latest expiry of all readers. Each reader also has a row in the
-- namespace '~shared', which no client can choose. That row's name is G, a hash of the lock, and the owner ID, so a
-- reader of a group that has expired or was revoked is never a member of a later one.
--
--   operation      argument           effect
--   try            -                  grants the lock unless a writer holds it or waits for it
--   acquire        'WAITER SEEN', or  grants the lock unless a writer holds it or is ahead, or adds the waiter to the
--                  NULL               queue. SEEN is the lock's token at the reader's first refusal, or empty
--   renew, check   token              as above
--   expire         token              renews, because a reader's lease never needs to end earlier
--   release        G, or NULL         ends the reader's lease; the last reader frees the lock
--   leave          waiter ID          as above, and notifies the readers that the waiter may have held back
--
-- A reader's waiter ID ends with ':shared'. The result is that of holdfast_apply_v1; a space and the token of the lock's
-- row follow if the operation grants, refuses or renews a lease.
--
-- A dead writer misses its turn only on a free lock, so it could hold readers back for as long as a group lives. A roll
-- call therefore appends ':called' to the waiter ID of each writer. A live writer of any release then adds its ID to
-- the queue again when it polls, and gets its marked place back. The next roll call drops the marks that remain.
CREATE OR REPLACE FUNCTION holdfast_shared_v1(
    operation text, lock_namespace text, lock_name bytea, owner_id text, millis bigint, argument text)
RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    turn CONSTANT interval := '500 ms';
    roll_call_ms CONSTANT bigint := 2000;
    lock_hash CONSTANT bytea := sha256(convert_to(lock_namespace || '/', 'UTF8') || lock_name);
    reader CONSTANT bytea := convert_to(owner_id, 'UTF8');
    above_ids CONSTANT bytea := decode('ff', 'hex');
    waiter CONSTANT text := nullif(split_part(argument, ' ', 1), '');
    l record;
    own record;
    called_at_ms bigint;
    t timestamptz;
    now_ms bigint;
    lease_end timestamptz;
    held boolean;
    marked boolean;
    due boolean;
    queue text[];
    prefix bytea; -- of the names of the group's rows, or NULL if no group holds the lock
    result bigint;
BEGIN
    IF current_setting('transaction_read_only')::boolean THEN
        RAISE read_only_sql_transaction USING MESSAGE = 'the server is read-only or a standby';
    END IF;
    -- These are the locks of holdfast_apply_v1. They also cover the group's rows.
    PERFORM pg_advisory_xact_lock_shared(1752132708, 1),
            pg_advisory_xact_lock(hashtextextended(lock_namespace || '/' || encode(lock_name, 'hex'), 0));
    SELECT owner, token, expires_at, waiters, overtaken INTO l
        FROM holdfast_locks WHERE namespace = lock_namespace AND name = lock_name;
    t := clock_timestamp();
    now_ms := 1000 * extract(epoch FROM t);
    lease_end := t + millis * interval '1 ms';
    held := l.owner IS NOT NULL AND l.expires_at > t;
    prefix := CASE WHEN held AND l.owner = 'shared.' || l.token THEN int8send(l.token) || lock_hash END;
    marked := l.waiters::text LIKE '%:called%';

    IF operation = 'leave' THEN
        PERFORM holdfast_apply_v1('leave', lock_namespace, lock_name, owner_id, 0, w)
            FROM unnest(l.waiters) w WHERE w IN (waiter, waiter || ':called');
        IF FOUND AND prefix IS NOT NULL AND waiter NOT LIKE '%:shared' THEN
            PERFORM pg_notify(split_part(w, ':', 1), w) FROM unnest(l.waiters) w WHERE w LIKE '%:shared';
        END IF;
        RETURN '0';
    END IF;

    SELECT token, expires_at INTO own
        FROM holdfast_locks WHERE namespace = '~shared' AND name = prefix || reader AND expires_at > t;

    IF operation = 'release' THEN
        DELETE FROM holdfast_locks WHERE namespace = '~shared'
            AND name = CASE WHEN own.token IS NULL THEN int8send(argument::bigint) || lock_hash ELSE prefix END || reader;
        IF own.expires_at >= l.expires_at THEN
            SELECT max(expires_at) INTO lease_end FROM holdfast_locks
                WHERE namespace = '~shared' AND name > prefix AND name < prefix || above_ids;
            IF lease_end > t THEN
                UPDATE holdfast_locks SET expires_at = lease_end WHERE namespace = lock_namespace AND name = lock_name;
                RETURN own.token;
            ELSIF marked THEN
                -- Writers keep their turns, although they may not have polled since the roll call.
                UPDATE holdfast_locks SET waiters = ARRAY(
                    SELECT replace(w, ':called', '') FROM unnest(l.waiters) WITH ORDINALITY q (w, place)
                    GROUP BY 1 ORDER BY min(place)) WHERE namespace = lock_namespace AND name = lock_name;
            END IF;
            DELETE FROM holdfast_locks WHERE namespace = '~shared' AND name >= prefix AND name < prefix || above_ids;
            PERFORM holdfast_apply_v1('release', lock_namespace, lock_name, l.owner, 0, NULL);
        END IF;
        RETURN coalesce(own.token, 0);
    ELSIF operation NOT IN ('try', 'acquire') THEN
        IF own.token IS DISTINCT FROM argument::bigint THEN
            RETURN '0';
        ELSIF operation = 'check' THEN
            RETURN own.token;
        END IF;
    END IF;

    IF prefix IS NOT NULL AND EXISTS (SELECT FROM unnest(l.waiters) w WHERE w NOT LIKE '%:shared') THEN
        -- The row that is named by the prefix alone has the time of the last roll call. The first call only sets that
        -- time, so most groups end before a writer is marked.
        SELECT token INTO called_at_ms FROM holdfast_locks WHERE namespace = '~shared' AND name = prefix;
        due := FOUND AND now_ms - called_at_ms NOT BETWEEN 0 AND roll_call_ms;
        IF due OR called_at_ms IS NULL THEN
            INSERT INTO holdfast_locks (namespace, name, token, expires_at, waiters, overtaken)
                VALUES ('~shared', prefix, now_ms, l.expires_at + roll_call_ms * interval '1 ms', '{}', 0)
                ON CONFLICT (namespace, name) DO UPDATE SET token = now_ms, expires_at = excluded.expires_at;
        END IF;
        IF due OR marked THEN
            queue := ARRAY(
                SELECT CASE WHEN id LIKE '%:shared' OR (present AND NOT due) THEN id ELSE id || ':called' END
                FROM (SELECT replace(w, ':called', ''), min(place), bool_or(w NOT LIKE '%:called')
                    FROM unnest(l.waiters) WITH ORDINALITY q (w, place) GROUP BY 1) e (id, place, present)
                WHERE present OR NOT due ORDER BY place);
            UPDATE holdfast_locks SET waiters = queue
                WHERE namespace = lock_namespace AND name = lock_name AND waiters <> queue;
            l.waiters := queue;
        END IF;
    END IF;

    IF own.token IS NOT NULL THEN
        -- A renewal, or a repeated try or acquire. An operator or the cleanup may have deleted a row since it was read.
        UPDATE holdfast_locks SET expires_at = greatest(expires_at, lease_end)
            WHERE namespace = '~shared' AND name = prefix || reader;
        IF FOUND THEN
            UPDATE holdfast_locks SET expires_at = greatest(expires_at, lease_end)
                WHERE namespace = lock_namespace AND name = lock_name;
        END IF;
        RETURN CASE WHEN FOUND THEN own.token || ' ' || l.token ELSE '0' END;
    END IF;

    IF l.token IS NULL OR (NOT held AND l.expires_at + turn <= t) THEN
        -- The lock has no row, or its first waiter has missed its turn.
        l.waiters := '{}';
        l.overtaken := 0;
    END IF;

    -- A reader that already waited when the group formed joins it even from behind a writer. The readers of a client
    -- thus enter together, although the first one uses up their place in the queue. Later readers wait for the writer.
    IF (prefix IS NOT NULL AND l.token > nullif(split_part(argument, ' ', 2), '')::bigint)
        OR ((prefix IS NOT NULL OR NOT held) AND NOT EXISTS (
            SELECT FROM unnest(l.waiters[:coalesce(array_position(l.waiters, waiter), cardinality(l.waiters))]) w
            WHERE w NOT LIKE '%:shared'))
    THEN
        l.overtaken := CASE WHEN l.waiters[1] = waiter THEN 0 ELSE l.overtaken END;
        l.waiters := array_remove(l.waiters, waiter);
        result := nextval('holdfast_tokens');
        IF prefix IS NULL THEN
            l.token := result;
            prefix := int8send(result) || lock_hash;
            INSERT INTO holdfast_locks (namespace, name, owner, token, expires_at, waiters, overtaken)
                VALUES (lock_namespace, lock_name, 'shared.' || result, result, lease_end, l.waiters, l.overtaken)
                ON CONFLICT (namespace, name) DO UPDATE SET owner = excluded.owner, token = result,
                    expires_at = lease_end, waiters = l.waiters, overtaken = l.overtaken;
            -- G is new unless the sequence was set back.
            DELETE FROM holdfast_locks WHERE namespace = '~shared' AND name >= prefix AND name < prefix || above_ids;
            PERFORM pg_notify(split_part(w, ':', 1), w) FROM unnest(l.waiters) w WHERE w LIKE '%:shared';
        ELSE
            UPDATE holdfast_locks SET expires_at = greatest(expires_at, lease_end), waiters = l.waiters,
                overtaken = l.overtaken WHERE namespace = lock_namespace AND name = lock_name;
            IF NOT FOUND THEN
                RETURN '0';
            END IF;
        END IF;
        INSERT INTO holdfast_locks (namespace, name, owner, token, expires_at, waiters, overtaken)
            VALUES ('~shared', prefix || reader, owner_id, result, lease_end, '{}', 0)
            ON CONFLICT (namespace, name) DO UPDATE SET token = result, expires_at = lease_end;
        RETURN result || ' ' || l.token;
    END IF;

    IF waiter IS NOT NULL AND waiter <> ALL (l.waiters) AND cardinality(l.waiters) < 1000 THEN
        UPDATE holdfast_locks SET waiters = waiters || waiter WHERE namespace = lock_namespace AND name = lock_name;
    END IF;
    result := -ceil(1000 * extract(epoch FROM l.expires_at - t + CASE WHEN held THEN '0' ELSE turn END));
    RETURN result || ' ' || l.token;
END
$$;
