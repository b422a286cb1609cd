-- For wrk. The arguments are the method, a path with %07d for a variable's number, the number of variables, and for a put the
-- bytes of its value. Each request goes to a random variable. With the further argument "fill", each is written in turn instead.
local STAMP = string.rep("#", 16)
local template, variables, fills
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
  variables = tonumber(args[3])
  fills = args[5] == "fill"
  local body = args[4] and '{"Items":{"value":"' .. STAMP .. string.rep("x", args[4] - #STAMP) .. '"}}'
  template = wrk.format(args[1], args[2], nil, body):gsub(STAMP, "%%016.0f")
  -- A handler of responses slows wrk down, so a measurement has none.
  response = fills and end_when_filled() or nil
end

function request()
  sent = sent + 1
  return string.format(template, fills and sent % variables + 1 or math.random(variables), first_stamp + sent)
end

-- The last line of the report: failed requests, requests per second, and the latencies p50 and p99 in ms.
function done(summary, latency)
  local errors = summary.errors
  print(errors.connect + errors.read + errors.write + errors.status + errors.timeout,
    summary.requests / summary.duration * 1e6, latency:percentile(50) / 1000, latency:percentile(99) / 1000)
end
