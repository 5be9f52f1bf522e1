--------------------------------- MODULE CSV ---------------------------------
\* Access to CSV files. All operators return an error, because evaluation must depend only on the spec.

CSVWrite(template, val, file) == TRUE
CSVWriteRecord(record, delim, headers, file) == TRUE
CSVRead(columns, delimiter, file) == CHOOSE rows : TRUE
CSVRecords(file) == CHOOSE count : TRUE
==============================================================================
