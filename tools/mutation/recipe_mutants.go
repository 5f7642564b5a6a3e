package main

const recipeTests = "-tags integration -run TestRecipe ./test/consumers"

var recipeMutants = []mutant{
	{"I3", "a recipe does not merge tables whose keys can collide", "internal/app/recipe/tables.go",
		"if keyValues[s.Layout.KeyValue] {", "if false {", recipeTests},
	{"I3", "a recipe needs a message key that identifies a row", "internal/app/recipe/tables.go",
		"case len(s.UniqueKeys) > 0 &&", "case false &&", recipeTests},
	{"I3", "a recipe gives each table a name of its own", "internal/app/recipe/names.go",
		"tooLong || uses[strings.ToLower(table.Name)] > 1", "tooLong", recipeTests},
}
