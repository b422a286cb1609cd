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
