-- For wrk: each request goes to a random one of the variables. The arguments are the method, a path with %05d, and the body.
local requests = {}

function init(args)
  for number = 1, 10000 do
    requests[number] = wrk.format(args[1], string.format(args[2], number), nil, args[3])
  end
end

function request()
  return requests[math.random(#requests)]
end

-- The last line of the report: requests per second, and the latencies p50 and p99 in ms.
function done(summary, latency)
  print(summary.requests / summary.duration * 1e6, latency:percentile(50) / 1000, latency:percentile(99) / 1000)
end
