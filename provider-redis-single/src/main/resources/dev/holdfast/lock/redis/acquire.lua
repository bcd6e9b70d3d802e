-- Grants a free lock and mints its fencing token, or adds the client to the lock's queue. Idempotent. See take.lua.
return take(redis.call('GET', KEYS[1]))
