module modelfuzz

go 1.25
