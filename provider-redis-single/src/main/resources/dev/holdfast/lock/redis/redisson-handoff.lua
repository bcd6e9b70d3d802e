-- Passes the lock to the next owner of the same client, with a new token. Idempotent. See grant.lua.
--
-- ARGV[4]  the ID of the next owner
-- ARGV[5]  its lease in milliseconds
-- ARGV[6]  the ID of the current owner
--
-- Returns  the token as a bulk string if the next owner holds the lock
--          STALE_PROBE if the client must probe the server first
--          0 if the current owner did not hold the lock; nothing was changed
local owner, lease, previous = ARGV[4] .. ':', ARGV[5], ARGV[6] .. ':'
local field = redis.call('HKEYS', KEYS[1])[1] or ''
if string.sub(field, 1, #owner) == owner then
  return grantAgain(field, owner, lease)
end
if string.sub(field, 1, #previous) ~= previous then
  return 0
end
return grant(function(token)
  redis.call('DEL', KEYS[1])
  redis.call('HSET', KEYS[1], owner .. token, 1)
  redis.call('PEXPIRE', KEYS[1], lease)
end)
