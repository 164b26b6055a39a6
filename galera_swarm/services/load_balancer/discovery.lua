-- Gives the members' addresses to the writer and reader backends. Docker's DNS is one source, and it can lose the names of
-- running containers. So an address stays for as long as it answers, and the members are asked where their peers are.

local HEALTH_PORT = 9200
local NAMES_MS, REVIEW_MS = 100, 1000
local TIMEOUT_SECONDS = 1
-- Between two questions for peers while there is a writer. Each costs the member a process.
local ASK_SECONDS = 5
local KEEP_SECONDS = 5
local UNUSED = "0.0.0.0"

-- Address to its slot (the server's name in both backends) and the time at which it last resolved or answered.
local members = {}
local free_slots = {}

local function servers_of(slot)
    return { core.backends.writer.servers[slot], core.backends.reader.servers[slot] }
end

local function remove(address)
    local slot = members[address].slot
    members[address] = nil
    for _, server in ipairs(servers_of(slot)) do
        server:set_maint()
        server:set_addr(UNUSED)
    end
    free_slots[#free_slots + 1] = slot
end

local function longest_unseen()
    local found
    for address, member in pairs(members) do
        if not found or member.seen < members[found].seen then found = address end
    end
    return found
end

-- Returns the writer backend's server if the address is new.
local function add(address)
    if members[address] then
        members[address].seen = core.now().sec
        return nil
    end
    if #free_slots == 0 then remove(longest_unseen()) end
    local slot = table.remove(free_slots, 1)
    members[address] = { slot = slot, seen = core.now().sec }
    local servers = servers_of(slot)
    for _, server in ipairs(servers) do
        server:set_addr(address)
        server:set_ready()
    end
    return servers[1]
end

-- The whole HTTP response, or "". The other scripts use it too.
function get_from_member(address, path, seconds, headers)
    local connection, response = core.tcp(), nil
    connection:settimeout(seconds)
    if connection:connect(address, HEALTH_PORT) then
        connection:send("GET " .. path .. " HTTP/1.1\r\nHost: load-balancer\r\n" .. (headers or "") .. "\r\n")
        response = connection:receive("*a")
    end
    connection:close()
    return response or ""
end

-- Addresses whose last health check got an HTTP status, whichever. The others are removed, unless nobody answers: after a
-- partition they may be the only way back.
local function review()
    local answering, now = {}, core.now().sec
    for address, member in pairs(members) do
        local status = tostring(core.backends.reader.servers[member.slot]:get_stats().check_status)
        if status:find("L7OK") or status:find("L7STS") then
            member.seen = now
            answering[#answering + 1] = address
        end
    end
    for address, member in pairs(members) do
        if #answering > 0 and now - member.seen > KEEP_SECONDS then remove(address) end
    end
    table.sort(answering)
    return answering
end

local function add_peers_of(member)
    local body = get_from_member(member, "/peers", TIMEOUT_SECONDS):match("\r\n\r\n(.*)") or ""
    for address in body:gmatch("%d+%.%d+%.%d+%.%d+") do
        if not members[address] and get_from_member(address, "/peers", TIMEOUT_SECONDS):find("\r\nMember: ", 1, true) then
            local writer = add(address)
            if writer then
                -- A server counts as up until its first check, and this one already accepts clients.
                writer:check_force_down()
                core.Warning("The member at " .. address .. " is not in Docker's DNS; " .. member .. " knew its address")
            end
        end
    end
end

local function add_named()
    for _, server in pairs(core.backends["member-names"].servers) do
        local address = server:get_addr():match("^(%d+%.%d+%.%d+%.%d+):")
        if address and address ~= UNUSED then add(address) end
    end
end

local turn, asked = 0, 0

local function ask_a_member()
    local answering = review()
    local has_writer = core.backends.writer:get_stats().act > 0
    if #answering > 0 and (not has_writer or core.now().sec - asked >= ASK_SECONDS) then
        turn, asked = turn + 1, core.now().sec
        add_peers_of(answering[turn % #answering + 1])
    end
end

-- HAProxy would end a task for good at its first error.
local function every(milliseconds, step)
    core.register_task(function()
        while true do
            local ok, problem = pcall(step)
            if not ok then core.Alert("Finding members failed: " .. tostring(problem)) end
            core.msleep(milliseconds)
        end
    end)
end

core.register_init(function()
    for slot in pairs(core.backends.writer.servers) do free_slots[#free_slots + 1] = slot end
    table.sort(free_slots, function(a, b) return tonumber(a:match("%d+")) < tonumber(b:match("%d+")) end)
end)
every(NAMES_MS, add_named)
every(REVIEW_MS, ask_a_member)
