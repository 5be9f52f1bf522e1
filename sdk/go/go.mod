module modelfuzz

go 1.27
