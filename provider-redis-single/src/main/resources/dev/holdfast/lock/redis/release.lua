-- Releases the lock if the owner holds it. Uses only one key, so it works while a Cluster moves the slot.
-- Needs waiters.lua.
--
-- KEYS[1]  the lock
-- ARGV[1]  the owner ID, or the whole value to revoke a lock that another tool holds
-- ARGV[2]  the prefix of the waiting clients' channels; not passed as a key, because some libraries rewrite keys
--
-- Returns  1 if the lock was released, 0 if the owner did not hold it
local value = redis.call('GET', KEYS[1])
if not isHeldBy(value, ARGV[1]) and value ~= ARGV[1] then
  return 0
end
free(value, ARGV[2])
return 1
