# What all Nomad servers of the test share. They listen on loopback and contact only each other. Never add a client or -dev.
bind_addr                   = "127.0.0.1"
disable_update_check        = true
disable_anonymous_signature = true

advertise {
  http = "127.0.0.1"
  rpc  = "127.0.0.1"
  serf = "127.0.0.1"
}

server {
  enabled          = true
  bootstrap_expect = 3

  # Patient, so that a busy machine causes no election.
  raft_multiplier = 5
}

autopilot {
  last_contact_threshold = "30s"
}

telemetry {
  prometheus_metrics = true
}

client {
  enabled = false
}

consul {
  auto_advertise   = false
  server_auto_join = false
  client_auto_join = false
}
