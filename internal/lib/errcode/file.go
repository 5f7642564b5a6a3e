package errcode

// Codes of the file sink.
var (
	FileOpenFailed = define("FILE_OPEN_FAILED", KindExternal|OnlyDelays|ConcernsNode|Temporary,
		"The output file cannot be opened.",
		"Its directory must exist and be writable.")
	FileInUse = defineStandard("FILE_IN_USE", KindExternal|OnlyDelays|ConcernsNode,
		"Another sink or process has locked the output file.",
		"Give each sink its own file.")
	FileForeignContent = defineStandard("FILE_FOREIGN_CONTENT", OnlyDelays|ConcernsNode,
		"The file ends with an incomplete line that binlogmq did not write.",
		"Move the file away, or end that line.")
	FileWriteFailed = defineStandard("FILE_WRITE_FAILED", OnlyDelays|ConcernsNode,
		"Writing or syncing the output failed. The sink retries.",
		"Check the disk and its free space.")
	FileNoReader = defineStandard("FILE_NO_READER", OnlyDelays|ConcernsNode,
		"The named pipe has no reader. A running sink retries.",
		"Start the reader.")
	FilePipeClosed = defineStandard("FILE_PIPE_CLOSED", OnlyDelays|ConcernsNode,
		"The program that read standard output has exited.",
		"Restart the pipeline, or write to a file.")
	FileDeleted = defineStandard("FILE_DELETED", OnlyDelays|ConcernsNode,
		"Standard output is redirected to a file that was deleted.",
		"Restart, and name the file in `file.path` to allow rotation.")
)
