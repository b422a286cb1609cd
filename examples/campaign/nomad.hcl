# 100,000 seeds on 20 machines. Put your registry in place of REGISTRY:
#   docker build -t REGISTRY/raftsim:1 ../.. && docker push REGISTRY/raftsim:1
#   nomad job run nomad.hcl
# Then join the files: raftsim simulate merge *.json
job "raftsim-campaign" {
  type = "batch"

  group "simulate" {
    count = 20

    # A share that has found a failure exits with 1. Running it again would find the same.
    restart {
      attempts = 0
      mode     = "fail"
    }
    reschedule {
      attempts  = 0
      unlimited = false
    }

    # A folder that all clients share. The user of the image, 1654, must be able to write there.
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
