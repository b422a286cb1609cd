operator { capabilities = ["snapshot-save"] }
