package main

const recipeTests = "-tags integration -run TestRecipe ./test/consumers"

const waitTests = "-run TestRepairWait ./internal/app/operator"

var recipeMutants = []mutant{
	{"I17", "recipe --wait waits for the reader", "internal/app/operator/recipe_status.go",
		"m.destination.ReadUpTo.Before(at)", "false", waitTests},
	{"I17", "recipe --wait waits for the broker", "internal/app/operator/recipe_wait.go",
		"m.sink.Ordinal < *w.ordinal", "false", waitTests},
	{"I17", "recipe --wait waits for earlier drift", "internal/app/operator/recipe_wait.go",
		"t.RepairedUpTo.After(w.cutoff)", "known", waitTests},
	{"I3", "Pulsar's sink gets no table whose values would replace its keys", "internal/app/recipe/pulsar.go",
		"if c.OnlyInKey && t.hasValue(c.Name) {", "if false {", recipeTests},
	{"I17", "Pulsar: a topic with both encodings of keys is not equal", "sink/pulsar/schema_check.go",
		"p.decoder.KeyInBase64 == keyValue", "true", "-run TestKeyEncodings ./sink/pulsar"},
	{"I3", "a recipe does not merge tables whose keys can collide", "internal/app/recipe/tables.go",
		"if keyValues[s.Layout.KeyValue] {", "if false {", recipeTests},
	{"I3", "a recipe needs a message key that identifies a row", "internal/app/recipe/tables.go",
		"case len(s.UniqueKeys) > 0 &&", "case false &&", recipeTests},
	{"I3", "a recipe gives each table a name of its own", "internal/app/recipe/names.go",
		"tooLong || uses[strings.ToLower(table.Name)] > 1", "tooLong", recipeTests},
	{"I3", "a database copy gets the decimals of its source", "internal/app/recipe/database.go",
		"d.Scale = sqlvalue.Argument(d.Type, 1, 0)", "d.Scale = 0", "-tags integration -run TestDatabaseSync/mysql ./test/consumers"},
}
