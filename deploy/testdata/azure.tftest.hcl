# `make verify STAGES=templates` runs these plans against a mock of the provider.
mock_provider "azurerm" {}

override_resource {
  target          = azurerm_storage_account.witness
  override_during = plan
  values = {
    id                = "/subscriptions/0/resourceGroups/vipd/providers/Microsoft.Storage/storageAccounts/vipd"
    primary_blob_host = "vipd.blob.core.chinacloudapi.cn"
  }
}

variables {
  resource_group   = "vipd"
  subnet_id        = "/subscriptions/0/resourceGroups/web/providers/Microsoft.Network/virtualNetworks/web/subnets/hosts"
  host_addresses   = ["10.11.12.4", "10.11.12.5"]
  floating_address = "10.11.12.20"
  package_url      = "https://example.org/vipd.rpm"
  package_sha256   = "5e"
  cluster_secret   = "secret"
  ssh_public_key   = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAINalshhkwoO6d2ZqOvbbi6CHX2Zn0HOgwh+4Dlf0acb2"
}

run "blob_without_zones" {
  command = plan
  variables {
    fault_domains = 2
  }
  assert {
    condition     = strcontains(base64decode(azurerm_linux_virtual_machine.vipd[1].custom_data), "witness: {url: 'azure://vipd.blob.core.chinacloudapi.cn/vipd'}")
    error_message = "The machine does not know its blob."
  }
  assert {
    condition     = length(azurerm_role_assignment.witness) == 2 && azurerm_storage_account.witness[0].account_replication_type == "LRS"
    error_message = "The blob is unusable."
  }
}

run "pair" {
  command = plan
  variables {
    pair = "available"
  }
  assert {
    condition     = strcontains(base64decode(azurerm_linux_virtual_machine.vipd[1].custom_data), "pair://available") && length(azurerm_storage_account.witness) == 0
    error_message = "The machines are no pair."
  }
}

run "three_machines" {
  command = plan
  variables {
    host_addresses = ["10.11.12.4", "10.11.12.5", "10.11.12.6"]
  }
  assert {
    condition     = strcontains(base64decode(azurerm_linux_virtual_machine.vipd[2].custom_data), "witness: {}") && length(azurerm_storage_account.witness) == 0
    error_message = "Three machines need no further vote."
  }
}

run "another_service" {
  command = plan
  variables {
    service          = "named"
    service_packages = "bind9 bind9-utils"
  }
  assert {
    condition     = strcontains(base64decode(azurerm_linux_virtual_machine.vipd[0].custom_data), "chosen=$(echo '${base64encode("named")}' | base64 --decode)\n    packages=$(echo '${base64encode("bind9 bind9-utils")}'")
    error_message = "The machine does not know its service."
  }
}

run "role_name_is_unique_in_the_tenant" {
  command = plan
  variables {
    fence = true
  }
  override_data {
    target = data.azurerm_resource_group.vipd
    values = { id = "/subscriptions/1/resourceGroups/vipd" }
  }
  assert {
    condition     = strcontains(azurerm_role_definition.fence[0].name, "/subscriptions/1/resourceGroups/vipd")
    error_message = "A resource group of the same name in another subscription would get the same role name."
  }
}
