-- For a cluster in several datacenters. The reader backend's slots memberN are its backup servers, and each has a twin nearbyN
-- that shares its health check. A twin is enabled only for a member in this load balancer's own segment.

local REVIEW_MS = 250
local TIMEOUT_SECONDS = 3
local OWN_SEGMENT = os.getenv("GALERA_SEGMENT")

-- Slot to the address and the number of failures at which its member was asked. Whoever takes over an address causes one more.
local asked_at = {}

-- nil without an answer; "" from a member that has no segment. Any other path would count as a health check there.
local function segment_of(address)
    local response = get_from_member(address, "/peers", TIMEOUT_SECONDS)
    if response:find("\r\nMember: ", 1, true) then return response:match("\r\nSegment: (%d+)\r\n") or "" end
end

local function review(slot, member, twin)
    local address = member:get_addr():match("^[%d.]+")
    local twin_address = twin:get_addr():match("^[%d.]+")
    if twin_address ~= address then
        asked_at[slot] = nil
        twin:set_maint()
        twin:set_addr(address)
    end
    if address == "0.0.0.0" then return end
    local stats = member:get_stats()
    local now = address .. " " .. tostring(stats.chkdown)
    if asked_at[slot] == now or not tostring(stats.check_status):find("L7OK") then return end
    local segment = segment_of(address)
    if not segment then return end
    asked_at[slot] = now
    if segment == OWN_SEGMENT then twin:set_ready() else twin:set_maint() end
end

core.register_task(function()
    local servers = {}
    for name, server in pairs(core.backends.reader.servers) do servers[name] = server end
    while true do
        for slot, member in pairs(servers) do
            local twin = servers[slot:gsub("^member", "nearby")]
            if twin ~= member then
                local ok, problem = pcall(review, slot, member, twin)
                if not ok then core.Alert("Finding nearby members failed: " .. tostring(problem)) end
            end
        end
        core.msleep(REVIEW_MS)
    end
end)
