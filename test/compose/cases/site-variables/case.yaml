env: { VAT: "19" }
siteValues: { VAT: "20", SHOP: vienna, TILL_PORT: "18200" }
