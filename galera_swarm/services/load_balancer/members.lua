-- The first page of the statistics: who is behind each port, under the name that the member gives itself, and nobody else.
-- HAProxy's own page, one click away, knows the places only that it holds free for members to come.

local HEALTH_PORT = 9200
local PATIENCE_MS = 1000
local SECONDS_BETWEEN_NAMES = 10
local PORTS = { "writer", "reader", "site", "site-files" }
local PATHS = { writer = "/writer", reader = "/" }
local TITLES = {
    writer = "Writes", reader = "Reads", site = "Web site", ["site-files"] = "Web site: uploads and forms",
}
local STATES = {
    UP = { "good", "takes clients" },
    NOLB = { "idle", "keeps the clients it has" },
    DRAIN = { "idle", "keeps the clients it has" },
    OTHER = { "idle", "takes no clients" },
    MAINT = { "idle", "taken out by hand" },
    DOWN = { "bad", "down" },
}
local REMOTE = { "idle", "takes clients when no nearby member does" }
-- Address to the name that was last heard there: for a member that does not answer any more.
local names = {}

local HEAD = [[<!doctype html><html lang="en"><meta charset="utf-8"><meta http-equiv="refresh" content="5">
<title>galera-swarm: load balancer</title>
<style>body{font:15px/1.5 sans-serif;margin:2em}table{border-collapse:collapse}th,td{text-align:left;padding:.2em 1.2em .2em 0}
h2{font-size:1.1em;margin:1.2em 0 .2em}th{color:#777;font-weight:normal}.good{color:#176f2c}.idle{color:#777}.bad{color:#b00020}</style>
]]
local COLUMNS = "<tr><th>name<th>address<th>state<th>for<th>clients now<th>in all<th>its own words</tr>\n"

local function text(value)
    return (tostring(value or ""):gsub("[&<>\"]", { ["&"] = "&amp;", ["<"] = "&lt;", [">"] = "&gt;", ['"'] = "&quot;" }))
end

local function period(seconds)
    if seconds < 120 then return seconds .. " s" end
    if seconds < 7200 then return seconds // 60 .. " min" end
    if seconds < 172800 then return seconds // 3600 .. " h" end
    return seconds // 86400 .. " days"
end

-- What a member calls itself and says of itself, asked as the health check of this port asks it.
local function ask(address, path)
    local answer = core.httpclient():get{
        url = "http://" .. address .. ":" .. HEALTH_PORT .. path, headers = { host = { "load-balancer" } }, timeout = PATIENCE_MS,
    }
    local told = answer and answer.headers and answer.headers["member"]
    if told then names[address] = told[0] end
    return names[address] or address, told and answer.body:gsub("%s+$", "")
end

-- The servers with somebody behind them: address to figures, and whether he answers. Nobody else is asked, for a connection to a
-- machine that is silent takes longer than whoever looks at the page waits.
local function taken(backend)
    local found = {}
    for slot, server in pairs(backend.servers) do
        local address = server:get_addr():match("^(%d+%.%d+%.%d+%.%d+):")
        if address and address ~= "0.0.0.0" then
            local stats = server:get_stats()
            local word = tostring(stats.status):match("^%a+")
            -- HAProxy also calls a member down that only has no part in this port.
            if word == "DOWN" and (stats.check_code == 404 or stats.check_code == 410) then word = "OTHER" end
            -- A nearby member has two slots (nearby.lua), and its clients are in the one that is no backup.
            local is_unused_twin = word == "MAINT" and slot:find("^nearby")
            if not is_unused_twin and (not found[address] or stats.bck == 0) then
                found[address] = { stats = stats, word = word, answers = word == "UP" or word == "NOLB" or word == "OTHER" }
            end
        end
    end
    return found
end

local function rows(backend, path)
    local found = {}
    for address, server in pairs(taken(backend)) do
        local stats = server.stats
        local state = STATES[server.word] or { "idle", stats.status }
        if path and server.word == "UP" and stats.bck == 1 then state = REMOTE end
        local name, says = names[address] or address, nil
        if path and server.answers then name, says = ask(address, path) end
        found[#found + 1] = string.format(
            '<tr><td>%s<td>%s<td class="%s">%s<td>%s<td>%s<td>%s<td>%s</tr>\n',
            text(name), text(address), state[1], text(state[2]),
            period(math.tointeger(stats.lastchg) or 0), text(stats.scur), text(stats.stot), text(says or stats.check_desc))
    end
    table.sort(found)
    return found
end

-- So that a member that went down before anybody looked has a name, too, and whoever comes to a free address has none of before.
core.register_task(function()
    while true do
        local now = taken(core.backends.reader)
        for address in pairs(names) do
            if not now[address] then names[address] = nil end
        end
        for address, server in pairs(now) do
            if server.answers then ask(address, PATHS.reader) end
        end
        core.sleep(SECONDS_BETWEEN_NAMES)
    end
end)

core.register_service("members", "http", function(applet)
    local page = { HEAD }
    for _, port in ipairs(PORTS) do
        local backend = core.backends[port]
        if backend then
            local found = rows(backend, PATHS[port])
            page[#page + 1] = "<h2>" .. TITLES[port] .. "</h2>\n"
            page[#page + 1] = #found > 0 and "<table>" .. COLUMNS .. table.concat(found) .. "</table>\n"
                or '<p class="bad">nobody is there</p>\n'
        end
    end
    page[#page + 1] = '<p><a href="/;no-maint">HAProxy\'s own page</a>'
    local body = table.concat(page)
    applet:set_status(200)
    applet:add_header("content-type", "text/html; charset=utf-8")
    applet:add_header("content-length", tostring(#body))
    applet:start_response()
    applet:send(body)
end)
