-- Functions for the readers that share the lock KEYS[1]. Together they form a group, which looks like one holder to the
-- exclusive scripts. The last key of the script is the group's reader list.
--
--   lock         "<group ID>:<token>", then the queue; the group ID is "shared.<token>", with the first reader's token
--   reader list  "<group ID>;<end>", then ",<owner ID>;<token>;<expiry>" for each reader
--
-- Both keys expire at <end>, the latest expiry of a reader. Times are milliseconds on the group's own clock, which reads
-- <end> minus the lock's TTL. Unlike TIME, that clock stays right when a Cluster moves the keys to another server.
--
-- A reader holds the lock only while both keys name the same group, so a revoked group never revives. If only the list
-- is lost, the lock stays taken until it expires, because the readers may not have noticed yet.

local READER_LIST = KEYS[#KEYS]

-- Returns the group ID in a lock's value, or nil. The value is false if the key is absent.
local function groupId(value)
  return string.match(value or '', '^(shared%.%d+):')
end

-- Returns the group that holds the lock, or nil.
local function readGroup(value)
  local id = groupId(value)
  local listId, ends, readers = string.match(id and redis.call('GET', READER_LIST) or '', '^([^;]*);(%-?%d+)(.*)')
  local ttl = listId and listId == id and redis.call('PTTL', KEYS[1])
  if not ttl or ttl < 0 then
    return nil
  end
  return { id = id, ends = tonumber(ends), now = ends - ttl, readers = readers }
end

-- Returns a live reader's token and expiry, and the entries of the other readers; or nil. The group may be nil.
local function findReader(group, owner)
  local position = group and string.find(group.readers, ',' .. owner .. ';', 1, true)
  if not position then
    return nil
  end
  local token, expiry, after = string.match(group.readers, '^,[^;]*;(%d+);(%-?%d+)()', position)
  if tonumber(expiry) < group.now then
    return nil
  end
  return token, tonumber(expiry), string.sub(group.readers, 1, position - 1) .. string.sub(group.readers, after)
end

-- Returns the entries that have not expired, their number, and their latest expiry.
local function liveReaders(readers, now)
  local live, ends = {}, now
  for entry, expiry in string.gmatch(readers, '(,[^;]*;%d+;(%-?%d+))') do
    expiry = tonumber(expiry)
    if expiry >= now then
      live[#live + 1] = entry
      ends = math.max(ends, expiry)
    end
  end
  return table.concat(live), #live, ends
end

-- Stores the reader list, and lets both keys expire at the given time.
local function storeGroup(group, readers, ends)
  ends = math.max(ends, group.now + 1)
  local ttl = ends - group.now
  -- A server that is out of memory refuses SET only as a script's first write, and never refuses PEXPIRE. The lock's TTL
  -- changes last, so that a refused command cannot change the group's clock.
  redis.call('PEXPIRE', READER_LIST, ttl)
  redis.call('SET', READER_LIST, group.id .. ';' .. ends .. readers, 'PX', ttl)
  redis.call('PEXPIRE', KEYS[1], ttl)
end

-- Stores the other readers and an entry that lasts for the lease, in milliseconds from now.
local function storeReader(group, others, owner, token, lease)
  local expiry = group.now + lease
  storeGroup(group, others .. ',' .. owner .. ';' .. token .. ';' .. expiry, math.max(group.ends, expiry))
end

-- Extends a reader's lease, and never shortens it. Returns the reader's token, or nil if it does not hold the lock.
local function extendReader(group, owner, lease)
  local token, expiry, others = findReader(group, owner)
  if token then
    -- Writes in any case, as renew.lua does.
    storeReader(group, others, owner, token, math.max(lease, expiry - group.now))
  end
  return token
end

-- Deletes the reader list if no group holds the lock, as after a revocation of the whole group.
local function deleteStaleList(value)
  if not groupId(value) then
    redis.call('DEL', READER_LIST)
  end
end

-- The response to a renewal or check by a reader that does not hold the lock: as in renew.lua, or 3 if a group holds it.
local function notHeld(value)
  return groupId(value) and 3 or value and 2 or 0
end

