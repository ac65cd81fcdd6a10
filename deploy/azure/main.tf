# Two or three machines with vipd behind a Standard load balancer with floating IP, as azuredeploy.json makes them.
# docs/azure.md says how to use this file.

terraform {
  required_version = ">= 1.5"
  required_providers {
    azurerm = {
      source  = "hashicorp/azurerm"
      version = ">= 4.55, < 6"
    }
  }
}

provider "azurerm" {
  environment                    = var.environment
  resource_providers_to_register = ["Microsoft.Compute", "Microsoft.Network", "Microsoft.Storage"]
  features {}
}

variable "environment" {
  description = "The cloud: public, or china for Azure China."
  type        = string
  default     = "public"
}

variable "resource_group" {
  description = "The name of an existing resource group that is for these machines alone, in the region of the subnet."
  type        = string
}

variable "subnet_id" {
  description = "The id of the subnet for the machines. It needs outbound access to package_url and to the distribution's packages, such as a NAT gateway."
  type        = string
}

variable "host_addresses" {
  description = "The node IPs of the two or three machines: free addresses of the subnet."
  type        = list(string)
  validation {
    condition     = contains([2, 3], length(var.host_addresses))
    error_message = "Two or three addresses are needed."
  }
}

variable "floating_address" {
  description = "The VIP: a free address of the subnet, or the word public for a new public address."
  type        = string
}

variable "service" {
  description = "The systemd unit that runs on the holder, such as haproxy. Empty: Apache."
  type        = string
  default     = ""
}

variable "service_packages" {
  description = "The packages of that service, with spaces between them. Empty: the one named like the unit."
  type        = string
  default     = ""
}

variable "service_port" {
  description = "The TCP port of the service."
  type        = number
  default     = 80
}

variable "clients" {
  description = "Who may use the service: a service tag, or a range such as 10.11.0.0/16. By default the virtual network, or the Internet for a public address."
  type        = string
  default     = null
}

variable "fault_domains" {
  description = "0: each machine in a zone of its own. 2 or 3: an availability set with as many fault domains, for a region without zones."
  type        = number
  default     = 0
  validation {
    condition     = contains([0, 2, 3], var.fault_domains)
    error_message = "Write 0, 2 or 3."
  }
}

variable "vm_size" {
  description = "The size of the machines that can hold the VIP."
  type        = string
  default     = "Standard_D2s_v5"
}

variable "witness" {
  description = "Whether the third machine is a witness: it votes and never holds the VIP."
  type        = bool
  default     = false
}

variable "pair" {
  description = "For two machines: the mode of their pair, available or confirm. Empty: a blob is their third vote, which needs permission to assign roles."
  type        = string
  default     = ""
  validation {
    condition     = contains(["", "available", "confirm"], var.pair)
    error_message = "Write available, confirm, or nothing."
  }
}

variable "image" {
  description = "The URN of the image, such as almalinux:almalinux-x86_64:9-gen2:latest. It must need no purchase plan."
  type        = string
  default     = "Canonical:ubuntu-24_04-lts:server:latest"
  validation {
    condition     = length(split(":", var.image)) == 4
    error_message = "Write PUBLISHER:OFFER:SKU:VERSION."
  }
}

variable "witness_size" {
  description = "The size of the witness."
  type        = string
  default     = "Standard_B2ts_v2"
}

variable "package_url" {
  description = "Where the machines fetch the .deb or .rpm of vipd."
  type        = string
  sensitive   = true
}

variable "package_sha256" {
  description = "The SHA-256 of that package, in hexadecimal."
  type        = string
}

variable "cluster_secret" {
  description = "The shared secret with which the machines bootstrap the cluster: openssl rand -hex 32. It is in the state of Terraform too."
  type        = string
  sensitive   = true
}

variable "admin_username" {
  type    = string
  default = "azureuser"
}

variable "ssh_public_key" {
  type = string
}

variable "fence" {
  description = "Whether the machines may power each other off, for fencing. Needs permission to create roles, which the Owner role has."
  type        = bool
  default     = false
}

locals {
  public   = var.floating_address == "public"
  floating = local.public ? azurerm_public_ip.vipd[0].ip_address : var.floating_address
  clients  = coalesce(var.clients, local.public ? "Internet" : "VirtualNetwork")
  zones    = var.fault_domains == 0 ? ["1", "2", "3"] : null
  machines = length(var.host_addresses)
  holders  = var.witness ? 2 : local.machines
  image    = split(":", var.image)
  blob     = local.machines == 2 && var.pair == ""
  vote     = local.blob ? "azure://${azurerm_storage_account.witness[0].primary_blob_host}/vipd" : "pair://${var.pair}"
}

data "azurerm_resource_group" "vipd" {
  name = var.resource_group
}

resource "azurerm_public_ip" "vipd" {
  count               = local.public ? 1 : 0
  name                = "vipd"
  location            = data.azurerm_resource_group.vipd.location
  resource_group_name = data.azurerm_resource_group.vipd.name
  sku                 = "Standard"
  allocation_method   = "Static"
  zones               = local.zones
}

resource "azurerm_lb" "vipd" {
  name                = "vipd"
  location            = data.azurerm_resource_group.vipd.location
  resource_group_name = data.azurerm_resource_group.vipd.name
  sku                 = "Standard"

  frontend_ip_configuration {
    name                          = "floating"
    zones                         = local.public ? null : local.zones
    public_ip_address_id          = local.public ? azurerm_public_ip.vipd[0].id : null
    subnet_id                     = local.public ? null : var.subnet_id
    private_ip_address_allocation = local.public ? null : "Static"
    private_ip_address            = local.public ? null : var.floating_address
  }
}

resource "azurerm_lb_backend_address_pool" "hosts" {
  name            = "hosts"
  loadbalancer_id = azurerm_lb.vipd.id
}

resource "azurerm_lb_probe" "vipd" {
  name                = "vipd"
  loadbalancer_id     = azurerm_lb.vipd.id
  protocol            = "Http"
  port                = 761
  request_path        = "/"
  interval_in_seconds = 5
  probe_threshold     = 1
}

resource "azurerm_lb_rule" "service" {
  name                           = "service"
  loadbalancer_id                = azurerm_lb.vipd.id
  protocol                       = "Tcp"
  frontend_port                  = var.service_port
  backend_port                   = var.service_port
  floating_ip_enabled            = true
  frontend_ip_configuration_name = "floating"
  backend_address_pool_ids       = [azurerm_lb_backend_address_pool.hosts.id]
  probe_id                       = azurerm_lb_probe.vipd.id
}

resource "azurerm_network_security_group" "vipd" {
  name                = "vipd"
  location            = data.azurerm_resource_group.vipd.location
  resource_group_name = data.azurerm_resource_group.vipd.name

  security_rule {
    name                       = "members-tcp"
    priority                   = 100
    direction                  = "Inbound"
    access                     = "Allow"
    protocol                   = "Tcp"
    source_address_prefixes    = var.host_addresses
    source_port_range          = "*"
    destination_address_prefix = "*"
    destination_port_range     = "7600"
  }
  security_rule {
    name                       = "members-udp"
    priority                   = 110
    direction                  = "Inbound"
    access                     = "Allow"
    protocol                   = "Udp"
    source_address_prefixes    = var.host_addresses
    source_port_range          = "*"
    destination_address_prefix = "*"
    destination_port_range     = "7600"
  }
  security_rule {
    name                       = "probe"
    priority                   = 120
    direction                  = "Inbound"
    access                     = "Allow"
    protocol                   = "Tcp"
    source_address_prefix      = "AzureLoadBalancer"
    source_port_range          = "*"
    destination_address_prefix = "*"
    destination_port_range     = "761"
  }
  security_rule {
    name                       = "others-tcp"
    priority                   = 130
    direction                  = "Inbound"
    access                     = "Deny"
    protocol                   = "Tcp"
    source_address_prefix      = "*"
    source_port_range          = "*"
    destination_address_prefix = "*"
    destination_port_ranges    = ["7600", "761"]
  }
  security_rule {
    name                       = "others-udp"
    priority                   = 140
    direction                  = "Inbound"
    access                     = "Deny"
    protocol                   = "Udp"
    source_address_prefix      = "*"
    source_port_range          = "*"
    destination_address_prefix = "*"
    destination_port_range     = "7600"
  }
  security_rule {
    name                       = "service"
    priority                   = 150
    direction                  = "Inbound"
    access                     = "Allow"
    protocol                   = "Tcp"
    source_address_prefix      = local.clients
    source_port_range          = "*"
    destination_address_prefix = "*"
    destination_port_range     = tostring(var.service_port)
  }
  # Without this, Azure's default rule would admit the whole virtual network, whatever var.clients says.
  security_rule {
    name                       = "others-service"
    priority                   = 160
    direction                  = "Inbound"
    access                     = "Deny"
    protocol                   = "Tcp"
    source_address_prefix      = "*"
    source_port_range          = "*"
    destination_address_prefix = "*"
    destination_port_range     = tostring(var.service_port)
  }
}

resource "azurerm_network_interface" "vipd" {
  count               = local.machines
  name                = "vipd${count.index + 1}"
  location            = data.azurerm_resource_group.vipd.location
  resource_group_name = data.azurerm_resource_group.vipd.name

  ip_configuration {
    name                          = "own"
    subnet_id                     = var.subnet_id
    private_ip_address_allocation = "Static"
    private_ip_address            = var.host_addresses[count.index]
  }
}

resource "azurerm_network_interface_security_group_association" "vipd" {
  count                     = local.machines
  network_interface_id      = azurerm_network_interface.vipd[count.index].id
  network_security_group_id = azurerm_network_security_group.vipd.id
}

resource "azurerm_network_interface_backend_address_pool_association" "vipd" {
  count                   = local.holders
  network_interface_id    = azurerm_network_interface.vipd[count.index].id
  ip_configuration_name   = "own"
  backend_address_pool_id = azurerm_lb_backend_address_pool.hosts.id
}

resource "azurerm_availability_set" "vipd" {
  count                        = var.fault_domains == 0 ? 0 : 1
  name                         = "vipd"
  location                     = data.azurerm_resource_group.vipd.location
  resource_group_name          = data.azurerm_resource_group.vipd.name
  platform_fault_domain_count  = var.fault_domains
  platform_update_domain_count = 3
}

resource "azurerm_linux_virtual_machine" "vipd" {
  count                 = local.machines
  name                  = "vipd${count.index + 1}"
  location              = data.azurerm_resource_group.vipd.location
  resource_group_name   = data.azurerm_resource_group.vipd.name
  size                  = count.index < local.holders ? var.vm_size : var.witness_size
  zone                  = var.fault_domains == 0 ? tostring(count.index + 1) : null
  availability_set_id   = var.fault_domains == 0 ? null : azurerm_availability_set.vipd[0].id
  network_interface_ids = [azurerm_network_interface.vipd[count.index].id]
  admin_username        = var.admin_username

  custom_data = base64encode(templatefile("${path.module}/${count.index < local.holders ? "cloud-init.yaml" : "cloud-init-witness.yaml"}", {
    members          = join(", ", var.host_addresses)
    floating         = local.floating
    service          = base64encode(var.service)
    service_packages = base64encode(var.service_packages)
    service_port     = var.service_port
    witness          = local.machines == 2 ? "{url: '${local.vote}'}" : "{}"
    secret           = base64encode(var.cluster_secret)
    package_url      = base64encode(var.package_url)
    package_sha256   = base64encode(var.package_sha256)
  }))

  admin_ssh_key {
    username   = var.admin_username
    public_key = var.ssh_public_key
  }

  source_image_reference {
    publisher = local.image[0]
    offer     = local.image[1]
    sku       = local.image[2]
    version   = local.image[3]
  }

  os_disk {
    caching              = "ReadOnly" # synced writes must not sit only in the host's cache
    storage_account_type = "Premium_LRS"
  }

  dynamic "identity" {
    for_each = (var.fence || local.blob) && count.index < local.holders ? ["own"] : []
    content {
      type = "SystemAssigned"
    }
  }

  # Changing the custom data would replace all VMs at once, and it is only used at first boot.
  lifecycle {
    ignore_changes = [custom_data]

    precondition {
      condition     = local.machines == 2 ? !var.witness : var.pair == ""
      error_message = "pair is for two host_addresses, and witness for three."
    }
  }

  # The VMs' outbound traffic may go through the load balancer.
  depends_on = [
    azurerm_network_interface_security_group_association.vipd,
    azurerm_network_interface_backend_address_pool_association.vipd,
    azurerm_lb_rule.service,
  ]
}

# Geo-replication could roll the vote back.
resource "azurerm_storage_account" "witness" {
  count                           = local.blob ? 1 : 0
  name                            = "vipd${substr(sha256(data.azurerm_resource_group.vipd.id), 0, 16)}"
  location                        = data.azurerm_resource_group.vipd.location
  resource_group_name             = data.azurerm_resource_group.vipd.name
  account_tier                    = "Standard"
  account_replication_type        = var.fault_domains == 0 ? "ZRS" : "LRS"
  allow_nested_items_to_be_public = false
}

resource "azurerm_storage_container" "witness" {
  count              = local.blob ? 1 : 0
  name               = "vipd"
  storage_account_id = azurerm_storage_account.witness[0].id
}

resource "azurerm_role_assignment" "witness" {
  count                = local.blob ? 2 : 0
  scope                = azurerm_storage_account.witness[0].id
  role_definition_name = "Storage Blob Data Contributor"
  principal_id         = azurerm_linux_virtual_machine.vipd[count.index].identity[0].principal_id
  principal_type       = "ServicePrincipal"
}

resource "azurerm_role_definition" "fence" {
  count       = var.fence ? 1 : 0
  name        = "vipd fence, ${data.azurerm_resource_group.vipd.id}" # must be unique in the whole tenant
  scope       = data.azurerm_resource_group.vipd.id
  description = "Can only power off a machine and read its power state."

  permissions {
    actions = [
      "Microsoft.Compute/virtualMachines/read",
      "Microsoft.Compute/virtualMachines/instanceView/read",
      "Microsoft.Compute/virtualMachines/powerOff/action",
    ]
  }
}

resource "azurerm_role_assignment" "fence" {
  count              = var.fence ? local.holders : 0
  scope              = data.azurerm_resource_group.vipd.id
  role_definition_id = azurerm_role_definition.fence[0].role_definition_resource_id
  principal_id       = azurerm_linux_virtual_machine.vipd[count.index].identity[0].principal_id
}

output "floating_address" {
  value = local.floating
}
