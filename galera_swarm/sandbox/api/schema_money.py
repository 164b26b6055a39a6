"""The properties of SoftLayer's types for products, orders and invoices, for the sandbox's schema.py.

`_type` takes the properties that are sent by default, then those that a request's object mask must name. In
`name:Type`, `[]` means a list, `!` that it is sent anyway, and the type `*` accepts any property.
"""

from galera_swarm.sandbox.api.notation import Type
from galera_swarm.sandbox.api.notation import define_type as _type

_PRICE_FEES = "hourlyRecurringFee recurringFee setupFee oneTimeFee laborFee"

MONEY: dict[str, Type] = {
    "Billing_Order": _type(
        "id accountId createDate modifyDate status userRecordId",
        """
        items:Billing_Order_Item[] userRecord:User_Customer orderTotalAmount initialInvoice:Billing_Invoice
        account:Account orderTopLevelItems:Billing_Order_Item[] orderApprovalDate
        """,
    ),
    "Billing_Order_Item": _type(
        f"""
        id billingOrderId categoryCode description hostName domainName itemId itemPriceId presetId
        quantity parentId {_PRICE_FEES}
        """,
        """
        billingItem:Billing_Item order:Billing_Order package:Product_Package
        preset:Product_Package_Preset location:Location category:Product_Item_Category children:*[]
        itemPrice:*
        """,
    ),
    "Billing_Item": _type(
        f"""
        id createDate modifyDate cancellationDate cycleStartDate categoryCode description hostName
        domainName notes orderItemId parentId resourceName hoursUsed currentHourlyCharge {_PRICE_FEES}
        """,
        """
        provisionTransaction:Provisioning_Version1_Transaction
        nextInvoiceTotalRecurringAmount nextInvoiceTotalOneTimeAmount hourlyFlag location:Location
        package:Product_Package children:Billing_Item[] nextInvoiceChildren:Billing_Item[]
        parent:Billing_Item orderItem:Billing_Order_Item activeChildren:Billing_Item[] activeFlag
        category:Product_Item_Category item:Product_Item account:Account upgradeItems:*[]
        """,
    ),
    "Product_Package": _type(
        "id name keyName description isActive unitSize subDescription firstOrderStepId",
        """
        type:Product_Package_Type items:Product_Item[] itemPrices:Product_Item_Price[]
        activePresets:Product_Package_Preset[]
        accountRestrictedActivePresets:Product_Package_Preset[] regions:Location_Region[]
        locations:Location[] configuration:Product_Package_Order_Configuration[]
        categories:Product_Item_Category[] availableLocations:*[]
        """,
    ),
    "Product_Package_Type": _type("id name keyName"),
    "Product_Package_Order_Configuration": _type(
        "id isRequired itemCategoryId packageId sort orderStepId", "itemCategory:Product_Item_Category"
    ),
    "Product_Package_Preset": _type(
        "id name keyName description isActive packageId",
        """
        prices:Product_Item_Price[] locations:Location[] configuration:*[] package:Product_Package
        totalMinimumHourlyFee totalMinimumRecurringFee computeGroup:*
        """,
    ),
    "Product_Item": _type(
        """
        id keyName description longDescription capacity units itemTaxCategoryId
        softwareDescriptionId
        """,
        """
        itemCategory:Product_Item_Category! categories:Product_Item_Category[]
        prices:Product_Item_Price[]! softwareDescription:Software_Description attributes:*[]
        packages:Product_Package[] capacityMaximum capacityMinimum totalPhysicalCoreCount
        bundleItems:*[] m2ControllerFlag
        """,
    ),
    "Product_Item_Price": _type(
        f"""
        id itemId locationGroupId quantity sort usageRate onSaleFlag termLength {_PRICE_FEES}
        """,
        """
        capacityRestrictionType capacityRestrictionMinimum capacityRestrictionMaximum
        item:Product_Item categories:Product_Item_Category[] pricingLocationGroup:*
        packageReferences:*[] packages:Product_Package[] attributes:*[]
        """,
    ),
    "Product_Item_Category": _type("id name categoryCode quantityLimit sortOrder"),
    "Billing_Invoice": _type(
        """
        id accountId createDate modifyDate closedDate statusCode typeCode startingBalance endingBalance
        companyName purchaseOrderNumber
        """,
        """
        amount invoiceTotalAmount invoiceTotalPreTaxAmount invoiceTotalRecurringAmount
        invoiceTotalOneTimeAmount invoiceTopLevelItems:Billing_Invoice_Item[] items:Billing_Invoice_Item[]
        account:Account payments:*[]
        """,
    ),
    "Billing_Invoice_Item": _type(
        f"""
        id invoiceId billingItemId parentId categoryCode description hostName domainName createDate
        endDate notes oneTimeAfterTaxAmount recurringAfterTaxAmount {_PRICE_FEES}
        """,
        """
        category:Product_Item_Category location:Location children:Billing_Invoice_Item[]
        billingItem:Billing_Item invoice:Billing_Invoice hourlyFlag
        """,
    ),
}
