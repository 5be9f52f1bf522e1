module program

go 1.26.0

require modelfuzz v0.0.0

replace modelfuzz => ../../../../../sdk/go
