-- Grants a free lock in the format of Redisson's RLock and mints its fencing token. Idempotent. See grant.lua.
-- Needs queue.lua. An RLock ignores the queue.
--
-- KEYS[1]  the lock: absent, or a hash with a TTL and one field, "<owner ID>:<token>" or Redisson's owner name
-- KEYS[3]  the wait queue
-- ARGV[4]  the owner ID
-- ARGV[5]  the lease in milliseconds
-- ARGV[6]  the client ID, or '' for a caller that does not join the queue
-- ARGV[7]  the reservation that the client needs, in milliseconds
--
-- Returns  the token as a bulk string if the owner holds the lock
--          STALE_PROBE if the client must probe the server first
--          RESERVED - n if the lock is reserved for another client for n more milliseconds
--          otherwise the remaining lease of the holder in milliseconds, or -1 if the key never expires
local owner, lease = ARGV[4] .. ':', ARGV[5]
local field = redis.call('HKEYS', KEYS[1])[1]
if field and string.sub(field, 1, #owner) == owner then
  return grantAgain(field, owner, lease)
end
if waitInQueue(KEYS[3], ARGV[6], 0, tonumber(ARGV[7]), not field) then
  return field and redis.call('PTTL', KEYS[1]) or RESERVED - math.max(redis.call('PTTL', KEYS[3]), 0)
end
return grant(function(token)
  -- If the user may not set a TTL, this call fails before a lock exists that would never expire.
  redis.call('PEXPIRE', KEYS[1], lease)
  redis.call('HSET', KEYS[1], owner .. token, 1)
  redis.call('PEXPIRE', KEYS[1], lease)
  if ARGV[6] ~= '' then
    leaveQueue(KEYS[3], ARGV[6])
  end
end)
