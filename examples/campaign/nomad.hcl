# 100,000 seeds on 20 machines. Put your registry in place of REGISTRY:
#   docker build -t REGISTRY/raftsim:1 ../.. && docker push REGISTRY/raftsim:1
#   nomad job run nomad.hcl
# Then join the files: raftsim simulate merge *.json
# After a forced drain, Nomad reruns nothing. Run each shard whose seeds merge names as missing, on any machine:
#   raftsim simulate --seeds=1..100000 --shard=7/20 --results=7.json
job "raftsim-campaign" {
  type = "batch"

  group "simulate" {
    count = 20

    # A shard that is killed runs again. One that has found a bug finds it at each attempt, and then fails. The intervals must
    # be longer than all attempts together, or Nomad would count from zero again, forever.
    restart {
      attempts = 2
      interval = "720h"
      mode     = "fail"
    }
    reschedule {
      attempts  = 1
      interval  = "720h"
      unlimited = false
    }

    # A directory that all clients share. The user of the image, 1654, must be able to write there.
    volume "results" {
      type   = "host"
      source = "raftsim-results"
    }

    task "simulate" {
      driver = "docker"

      config {
        image = "REGISTRY/raftsim:1"
        args = [
          "simulate",
          "--seeds=1..100000",
          "--shard=${NOMAD_ALLOC_INDEX}/20",
          "--results=/results/${NOMAD_ALLOC_INDEX}.json",
        ]
      }

      volume_mount {
        volume      = "results"
        destination = "/results"
      }

      resources {
        cores  = 2
        memory = 2048
      }
    }
  }
}
