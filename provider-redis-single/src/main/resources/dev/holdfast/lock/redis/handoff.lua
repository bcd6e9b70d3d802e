-- Passes the lock to the next owner of the same client, with a new token. Idempotent. See grant.lua.
-- The queue of waiting clients is kept.
--
-- ARGV[4]  the ID of the next owner
-- ARGV[5]  its lease in milliseconds
-- ARGV[6]  the ID of the current owner
--
-- Returns  the token as a bulk string if the next owner holds the lock
--          STALE_PROBE if the client must probe the server first
--          0 if the current owner did not hold the lock; nothing was changed
local owner, lease, previous = ARGV[4] .. ':', ARGV[5], ARGV[6] .. ':'
local value = redis.call('GET', KEYS[1]) or ''
if string.sub(value, 1, #owner) == owner then
  return grantAgain(value, owner, lease)
end
if string.sub(value, 1, #previous) ~= previous then
  return 0
end
return grant(function(token)
  local queue = string.match(value, ',.*') or ''
  redis.call('SET', KEYS[1], owner .. token .. queue, 'PX', lease)
end)
