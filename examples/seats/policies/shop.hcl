namespace "default" {
  variables {
    path "seats" { capabilities = ["read", "write"] }
  }
}
