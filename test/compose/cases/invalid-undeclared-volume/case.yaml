error: receipts
