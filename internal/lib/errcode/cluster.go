package errcode

// Codes of requests between the nodes of a cluster.
var (
	ClusterNodeUnreachable = defineStandard("CLUSTER_NODE_UNREACHABLE", OnlyDelays,
		"Another node does not answer at its advertised address, or has another admin token.",
		"Check that node, and its `admin.advertise`. A node that has crashed leaves the cluster when its lease times out.")
	ClusterNodeNotReloaded = defineStandard("CLUSTER_NODE_NOT_RELOADED", OnlyDelays,
		"The contacted node has applied its file, but another running node still has other pipeline settings.",
		"Give it the same file, and there run: `binlogmq reload`. See [Reloading a cluster](../guide/deployment.md#reloading-a-cluster).")
	ClusterResultUnknown = defineStandard("CLUSTER_RESULT_UNKNOWN", OnlyDelays,
		"A change was sent to another node, but no answer came back. It is not sent again.",
		"See `binlogmq status` before you repeat it.")
	ClusterSettingsDiffer = defineStandard("CLUSTER_SETTINGS_DIFFER", OnlyDelays,
		"The nodes' files have different pipeline settings, so the reload changed nothing.",
		"Wait until all have the same file, and reload again. See [the exceptions](../guide/deployment.md#reloading-a-cluster).")
)
