-- Extends the lease if the owner still holds the lock. Never shortens it.
--
-- KEYS[1]  the lock
-- ARGV[1]  the owner ID
-- ARGV[2]  the lease in milliseconds, counted from now
--
-- Returns  1 if the owner holds the lock, 0 if the lock is free, 2 if another owner holds it
local field = redis.call('HKEYS', KEYS[1])[1]
if not field then
  return 0
end
local owner = ARGV[1] .. ':'
if string.sub(field, 1, #owner) ~= owner then
  return 2
end
-- Writes in any case, so that WAIT also covers an earlier renewal that no replica has acknowledged.
local ttl = redis.call('PTTL', KEYS[1])
redis.call('PEXPIRE', KEYS[1], ttl < tonumber(ARGV[2]) and ARGV[2] or string.format('%.0f', ttl))
return 1
