siteValues: { REGION: east }
