// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking;

namespace Swarm.Agent.Networking.Tests.Host;

/// <summary>Tests task network namespaces on the real kernel. Requires root.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class TaskNamespacesTests : IDisposable
{
    private readonly TaskNamespaces _namespaces = new($"test{Environment.ProcessId}");

    public void Dispose() => _namespaces.Delete("t1");

    [Fact]
    public void Create_AfterAnInterruptedAttempt_AllowsAllPorts()
    {
        string name = _namespaces.GetName("t1");
        NetworkNamespace.Create(name).Dispose();

        _namespaces.Create("t1");

        using NetworkNamespace ns = NetworkNamespace.OpenNamed(name);
        Assert.Equal("0", ns.Run(static () => File.ReadAllText("/proc/sys/net/ipv4/ip_unprivileged_port_start")).Trim());
    }
}
