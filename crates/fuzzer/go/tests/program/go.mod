module program

go 1.27

require modelfuzz v0.0.0

replace modelfuzz => ../../../../../sdk/go
