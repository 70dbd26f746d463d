// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;

// Private engines use Linux namespaces and signals.
[assembly: SupportedOSPlatform("linux")]

[assembly: Level(TestLevel.Long)]
[assembly: Needs(TestMachine.Root, "dockerd", TestMachine.CurrentDocker, "/bin/busybox", "curl", "ip", "iptables", "nft")]
