-- For wrk. The arguments are a file with the tokens that requests use in turn, which may be empty, the method, a path with %07d
-- for a variable's number, the number of variables, and for a put the bytes of its value. Each request goes to a random variable.
-- With the further argument "fill", each is written in turn instead.
local STAMP = string.rep("#", 16)
local templates, variables, fills = {}
local sent = 0

-- Nomad ignores a write that changes nothing, so each value begins with a stamp that no earlier one had.
local first_stamp = os.time() % 1e6 * 1e9

-- More than there are connections, so that the responses to a fill's first round have arrived when it ends.
local OVERLAP = 256

local function end_when_filled()
  local answered = 0
  return function(status, _, body)
    answered = answered + 1
    if status ~= 200 then
      io.stderr:write(status, " ", body, "\n")
      os.exit(1)
    elseif answered == variables + OVERLAP then
      print("filled")
      os.exit(0)
    end
  end
end

function init(args)
  variables = tonumber(args[4])
  fills = args[6] == "fill"
  local body = args[5] and '{"Items":{"value":"' .. STAMP .. string.rep("x", args[5] - #STAMP) .. '"}}'
  local function add_template()
    templates[#templates + 1] = wrk.format(args[2], args[3], nil, body):gsub(STAMP, "%%016.0f")
  end
  for token in io.lines(args[1]) do
    wrk.headers["X-Nomad-Token"] = token
    add_template()
  end
  if #templates == 0 then add_template() end
  -- A handler of responses slows wrk down, so a measurement has none.
  response = fills and end_when_filled() or nil
end

function request()
  sent = sent + 1
  local template = templates[sent % #templates + 1]
  return string.format(template, fills and sent % variables + 1 or math.random(variables), first_stamp + sent)
end

-- The last line of the report: failed requests, requests per second, and the latencies p50 and p99 in ms.
function done(summary, latency)
  local errors = summary.errors
  print(errors.connect + errors.read + errors.write + errors.status + errors.timeout,
    summary.requests / summary.duration * 1e6, latency:percentile(50) / 1000, latency:percentile(99) / 1000)
end
