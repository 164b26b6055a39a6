"""The simulated SoftLayer API's types, without `SoftLayer_`: local properties first, then relations.

An object mask may name only these properties. A relation is written `name:Type`; `[]` means a list, `!` that
it is returned even without a mask, and the type `*` accepts any property (notation.py).
"""

from galera_swarm.sandbox.api.notation import Type
from galera_swarm.sandbox.api.notation import define_type as _type
from galera_swarm.sandbox.api.schema_money import MONEY

SCHEMA: dict[str, Type] = {
    **MONEY,
    "Account": _type(
        """
        id accountStatusId brandId companyName createDate email firstName lastName isReseller
        officePhone
        """,
        """
        virtualGuests:Virtual_Guest[] hourlyVirtualGuests:Virtual_Guest[]
        monthlyVirtualGuests:Virtual_Guest[] sshKeys:Security_Ssh_Key[] networkVlans:Network_Vlan[]
        subnets:Network_Subnet[] orders:Billing_Order[] allTopLevelBillingItems:Billing_Item[]
        allBillingItems:Billing_Item[] users:User_Customer[] upgradeRequests:*[]
        placementGroups:Virtual_PlacementGroup[]
        dedicatedHosts:Virtual_DedicatedHost[] securityGroups:Network_SecurityGroup[]
        hardware:*[] domains:*[] networkStorage:*[]
        openTickets:*[] tickets:*[] blockDeviceTemplateGroups:Virtual_Guest_Block_Device_Template_Group[]
        privateBlockDeviceTemplateGroups:Virtual_Guest_Block_Device_Template_Group[]
        portableStorageVolumes:*[] activeQuotes:*[]
        invoices:Billing_Invoice[] routers:Hardware_Router[] tags:Tag[]
        pendingInvoice:Billing_Invoice nextInvoiceTotalAmount
        activeVirtualLicenses:*[] globalIpRecords:*[] publicSubnets:Network_Subnet[]
        privateSubnets:Network_Subnet[]
        """,
    ),
    "Virtual_Guest": _type(
        """
        id accountId globalIdentifier uuid hostname domain fullyQualifiedDomainName createDate
        modifyDate provisionDate metricPollDate lastPowerStateId lastVerifiedDate startCpus maxCpu
        maxCpuUnits maxMemory statusId typeId notes localDiskFlag dedicatedAccountHostOnlyFlag
        privateNetworkOnlyFlag placementGroupId postInstallScriptUri deviceStatusId
        managedResourceFlag supplementalCreateObjectOptions
        """,
        """
        status:Virtual_Guest_Status powerState:Virtual_Guest_Power_State deviceStatus:Device_Status
        lastKnownPowerState:Virtual_Guest_Power_State type:Virtual_Guest_Type account:Account
        activeTransaction:Provisioning_Version1_Transaction
        activeTransactions:Provisioning_Version1_Transaction[]
        lastTransaction:Provisioning_Version1_Transaction pendingMigrationFlag
        lastOperatingSystemReload:Provisioning_Version1_Transaction hourlyBillingFlag
        transientGuestFlag datacenter:Location location:Location primaryIpAddress
        primaryBackendIpAddress primaryIpv6Address
        primaryNetworkComponent:Virtual_Guest_Network_Component frontendRouters:Hardware_Router[]
        primaryBackendNetworkComponent:Virtual_Guest_Network_Component
        backendRouters:Hardware_Router[] networkComponents:Virtual_Guest_Network_Component[]
        networkVlans:Network_Vlan[] frontendNetworkComponents:Virtual_Guest_Network_Component[]
        backendNetworkComponents:Virtual_Guest_Network_Component[]
        blockDevices:Virtual_Guest_Block_Device[] operatingSystemReferenceCode
        blockDeviceTemplateGroup:Virtual_Guest_Block_Device_Template_Group
        sshKeys:Security_Ssh_Key[] operatingSystem:Software_Component
        softwareComponents:Software_Component[] userData:Virtual_Guest_Attribute[]
        tagReferences:Tag_Reference[] dedicatedHost:Virtual_DedicatedHost host:*
        placementGroup:Virtual_PlacementGroup
        billingItem:Billing_Item virtualRackName monitoringServiceComponent:* networkMonitors:*[]
        attachedNetworkStorages:*[] allowedHost:* allowedNetworkStorage:*[]
        bandwidthAllotmentDetail:* billingCycleBandwidthUsage:*[] reverseDomainRecords:*[]
        metricTrackingObjectId metricTrackingObject:* upgradeRequest:* isPingable:*
        browserConsoleAccessLogs:*[] remoteManagementAccounts:*[] securityScanRequests:*[]
        applicationDeliveryControllers:*[] serverRoom:* userCount availableBlockDevicePositions
        consoleIpAddressFlag
        """,
    ),
    "Virtual_Guest_Status": _type("keyName name"),
    "Virtual_Guest_Type": _type("id keyName name"),
    "Device_Status": _type("id name"),
    "Virtual_Guest_Power_State": _type("keyName name description"),
    "Virtual_Guest_Attribute": _type("value", "type:*"),
    "Virtual_Guest_Block_Device": _type(
        """
        id device guestId bootableFlag hotPlugFlag mountMode mountType statusId uuid createDate
        modifyDate diskImageId
        """,
        "diskImage:Virtual_Disk_Image guest:Virtual_Guest",
    ),
    "Virtual_Disk_Image": _type(
        "id name description capacity units typeId uuid createDate modifyDate parentId checksum",
        """
        type:Virtual_Disk_Image_Type metadataFlag localDiskFlag isEncrypted storageRepository:*
        softwareReferences:*[] billingItem:* storageGroups:*[] templateBlockDevice:*
        """,
    ),
    "Virtual_Disk_Image_Type": _type("keyName name description"),
    "Virtual_Guest_Network_Component": _type(
        """
        id guestId name macAddress maxSpeed speed port status networkId uuid createDate modifyDate
        """,
        """
        networkVlan:Network_Vlan primaryIpAddress primarySubnet:Network_Subnet
        router:Hardware_Router guest:Virtual_Guest
        securityGroupBindings:Virtual_Network_SecurityGroup_Binding[] subnets:Network_Subnet[]
        primaryVersion6IpAddressRecord:* primaryIpAddressRecord:* ipAddressBindings:*[]
        networkComponentFirewall:* icpBinding:*
        """,
    ),
    "Virtual_Network_SecurityGroup_Binding": _type(
        "id networkComponentId securityGroupId",
        "securityGroup:Network_SecurityGroup networkComponent:Virtual_Guest_Network_Component",
    ),
    "Network_SecurityGroup": _type(
        "id accountId name description createDate modifyDate",
        """
        rules:Network_SecurityGroup_Rule[] account:Account
        networkComponentBindings:Virtual_Network_SecurityGroup_Binding[]
        """,
    ),
    "Network_SecurityGroup_Rule": _type(
        """
        id securityGroupId direction ethertype protocol portRangeMin portRangeMax remoteIp remoteGroupId
        createDate modifyDate
        """,
        "remoteGroup:Network_SecurityGroup securityGroup:Network_SecurityGroup",
    ),
    "Virtual_PlacementGroup": _type(
        "id accountId name backendRouterId ruleId createDate modifyDate",
        """
        rule:Virtual_PlacementGroup_Rule backendRouter:Hardware_Router guests:Virtual_Guest[]
        account:Account
        """,
    ),
    "Virtual_PlacementGroup_Rule": _type("id keyName name"),
    "Virtual_Guest_Block_Device_Template_Group": _type(
        """
        id accountId globalIdentifier name note createDate parentId publicFlag statusId summary
        transactionId userRecordId
        """,
        """
        imageType:* imageTypeKeyName status:* transaction:* flexImageFlag datacenter:Location
        datacenters:Location[] children:Virtual_Guest_Block_Device_Template_Group[]
        firstChild:Virtual_Guest_Block_Device_Template_Group
        parent:Virtual_Guest_Block_Device_Template_Group blockDevicesDiskSpaceTotal
        blockDevices:Virtual_Guest_Block_Device_Template[] tagReferences:Tag_Reference[]
        accountReferences:*[] accountContacts:*[] sshKeys:Security_Ssh_Key[] account:Account
        """,
    ),
    "Virtual_Guest_Block_Device_Template": _type(
        "id device diskImageId diskSpace groupId units", "diskImage:Virtual_Disk_Image group:*"
    ),
    "Virtual_DedicatedHost": _type(
        "id accountId name notes createDate modifyDate cpuCount memoryCapacity diskCapacity",
        """
        datacenter:Location backendRouter:Hardware_Router billingItem:Billing_Item guests:Virtual_Guest[]
        tagReferences:Tag_Reference[] allocationStatus:* pciDevices:*[] account:Account
        """,
    ),
    "Provisioning_Version1_Transaction": _type(
        "id createDate modifyDate elapsedSeconds statusChangeDate guestId hardwareId",
        """
        transactionStatus:Provisioning_Version1_Transaction_Status averageDuration
        pendingTransactions:*[] transactionGroup:Provisioning_Version1_Transaction_Group
        guest:Virtual_Guest
        """,
    ),
    "Provisioning_Version1_Transaction_Status": _type("id name friendlyName averageDuration"),
    "Provisioning_Version1_Transaction_Group": _type("name averageTimeToComplete"),
    "Software_Component": _type(
        "id manufacturerActivationCode",
        """
        passwords:Software_Component_Password[] softwareLicense:Software_License
        softwareDescription:* virtualGuest:Virtual_Guest
        """,
    ),
    "Software_Component_Password": _type("id username password notes port softwareId createDate modifyDate"),
    "Software_License": _type("id softwareDescriptionId", "softwareDescription:Software_Description"),
    "Software_Description": _type(
        "id name version manufacturer referenceCode longDescription operatingSystem keyName",
        "requiredUser",
    ),
    "Security_Ssh_Key": _type(
        "id label key fingerprint notes createDate modifyDate", "virtualGuests:Virtual_Guest[]"
    ),
    "Tag_Reference": _type("id tagId resourceTableId tagTypeId usrRecordId", "tag:Tag tagType:Tag_Type"),
    "Tag": _type("id name accountId internal", "references:Tag_Reference[] account:*"),
    "Tag_Type": _type("keyName description"),
    "Location": _type(
        "id name longName statusId",
        """
        regions:Location_Region[] priceGroups:*[] groups:*[] locationAddress:* timezone:*
        euCompliantFlag locationStatus:* pathString parentLocation:* locationStatusId
        activePresaleEvents:*[]
        """,
    ),
    "Location_Region": _type(
        "keyname description sortOrder", "location:Location_Region_Location locations:*[]"
    ),
    "Location_Region_Location": _type("locationId", "location:Location locationPackageDetails:*[]!"),
    "Network_Vlan": _type(
        "id accountId vlanNumber name note modifyDate primarySubnetId fullyQualifiedName",
        """
        networkSpace podName datacenter:Location tagReferences:Tag_Reference[]
        virtualGuests:Virtual_Guest[] subnets:Network_Subnet[] primarySubnets:Network_Subnet[]
        hardware:*[] primaryRouter:Hardware_Router totalPrimaryIpAddressCount networkVlanFirewall:*
        attachedNetworkGateway:* firewallInterfaces:*[] billingItem:Billing_Item
        networkComponentTrunks:*[] type:* primarySubnet:Network_Subnet attachedNetworkGatewayFlag
        dedicatedFirewallFlag publicNetworkFlag hardwareNetworkComponents:*[] networkComponents:*[]
        privateVlans:*[] scaleVlans:*[] localDiskStorageCapabilityFlag sanStorageCapabilityFlag
        """,
    ),
    "Network_Subnet": _type(
        """
        id networkIdentifier netmask cidr gateway broadcastAddress subnetType networkVlanId note
        version usableIpAddressCount totalIpAddresses isCustomerOwned sortOrder
        """,
        """
        addressSpace datacenter:Location networkVlan:Network_Vlan virtualGuests:Virtual_Guest[]
        hardware:*[] ipAddresses:Network_Subnet_IpAddress[] tagReferences:Tag_Reference[] endPointIpAddress:*
        billingItem:Billing_Item podName
        """,
    ),
    "Network_Subnet_IpAddress": _type(
        "id ipAddress subnetId note isNetwork isGateway isBroadcast isReserved",
        "subnet:Network_Subnet! virtualGuest:Virtual_Guest hardware:*",
    ),
    "Network_Pod": _type(
        """
        name capabilities datacenterId datacenterName datacenterLongName frontendRouterId
        frontendRouterName backendRouterId backendRouterName
        """
    ),
    "Hardware_Router": _type(
        "id hostname domain fullyQualifiedDomainName",
        "datacenter:Location topLevelLocation:Location primaryIpAddress hardwareStatus:*",
    ),
    # The result of getAvailableRouters. SoftLayer's own client reads its location without a mask.
    "Hardware": _type(
        "id accountId hostname domain fullyQualifiedDomainName",
        "topLevelLocation:Location! datacenter:Location",
    ),
    "User_Customer": _type(
        "id username displayName email firstName lastName accountId createDate",
        """
        userStatus:* account:Account apiAuthenticationKeys:*[] hardware:*[] virtualGuests:Virtual_Guest[]
        roles:*[] externalBindings:*[] sslVpnAllowedFlag
        """,
    ),
    "Container_Search_Result": _type("relevanceScore resourceType matchedTerms", "resource:*!"),
}
