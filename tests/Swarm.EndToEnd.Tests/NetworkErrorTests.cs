// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Core;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests that invalid network input produces a clear one-line error and changes nothing.</summary>
[Collection(NetworkCluster.Name)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class NetworkErrorTests(NetworkCluster cluster)
{
    [Fact]
    public async Task Pools_ThatOverlap_AreRejectedBeforeTheClusterExists()
    {
        string state = Path.Combine(cluster.Directory, "overlap");

        ToolResult result = await Tool.RunAsync(
            "swarmd",
            null,
            "-d",
            state,
            "--executor",
            "process",
            "--listen-control-api",
            state + ".sock",
            "--listen-remote-api",
            "127.0.0.1:0",
            "--default-addr-pool",
            "10.128.0.0/16",
            "--default-addr-pool",
            "10.128.4.0/22"
        );

        result.FailedWith("10.128.0.0/16", "10.128.4.0/22", "overlap");
        Assert.False(File.Exists(Path.Combine(state, "certificates", "swarm-node.crt")));
    }

    [Fact]
    public async Task Network_WrongRequests_AreRejected()
    {
        (await cluster.CtlAsync("network", "create", "first", "--subnet", "10.91.0.0/24")).Succeeded();

        (await cluster.CtlAsync("network", "create", "second", "--subnet", "10.91.0.128/25")).FailedWith(
            "10.91.0.128/25",
            "overlaps",
            "first"
        );
        (await cluster.CtlAsync("network", "create", "first")).FailedWith("first", "already exists");
        (await cluster.CtlAsync("network", "rm", "third")).FailedWith("third", "not found");
        (await cluster.CtlAsync("network", "rm", "host")).FailedWith("host", "cannot be removed");
        (await CreateSleeperAsync("lost", "--network", "third")).FailedWith("third", "not found");

        ToolResult networks = (await cluster.CtlAsync("network", "ls")).Succeeded();
        Assert.Equal(["bridge", "first", "host", "ingress"], networks.Rows.Select(static r => r[1]).Order(StringComparer.Ordinal));
        (await cluster.CtlAsync("network", "rm", "first")).Succeeded();
    }

    [Fact]
    public async Task Network_WithoutFreeAddresses_IsTheReasonOfWaitingTasks()
    {
        (await cluster.CtlAsync("network", "create", "small", "--subnet", "10.92.0.0/29")).Succeeded();
        (await CreateSleeperAsync("crowd", "--replicas", "8", "--network", "small")).Succeeded();

        await cluster.WaitUntilAsync("a task shows the reason", async () =>
            (await cluster.CtlAsync("task", "ls"))
                .Lines.Where(static l => l.Contains(" crowd.", StringComparison.Ordinal))
                .Any(static l => l.Contains("network small has no free addresses", StringComparison.Ordinal))
        );

        // A network with no free addresses doesn't prevent the others from being checked.
        (await cluster.CtlAsync("network", "create", "large")).Succeeded();
        ToolResult doctor = await cluster.CtlFromOutsideAsync("network", "doctor", "--network", "small", "--network", "large");
        Assert.Contains("from 3 nodes.", doctor.Output, StringComparison.Ordinal);
        Assert.Contains("network small has no free addresses, so it was not checked", doctor.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("fix this on", doctor.Output, StringComparison.Ordinal);

        await cluster.RemoveAsync("crowd");
        (await cluster.CtlAsync("network", "rm", "small")).Succeeded();
        (await cluster.CtlAsync("network", "rm", "large")).Succeeded();
    }

    [Fact]
    public async Task Port_OfAnotherService_IsRejected()
    {
        (await CreateSleeperAsync("owner", "--publish", "30090:80")).Succeeded();

        (await CreateSleeperAsync("late", "--publish", "30090:80")).FailedWith("30090", "already in use", "owner");

        Assert.DoesNotContain((await cluster.CtlAsync("service", "ls")).Rows, static r => r[1] == "late");
        await cluster.RemoveAsync("owner");
    }

    [Fact]
    public async Task Port_OfAnotherProgramOnOneHost_WorksOnTheOthers_AndTheDoctorSaysWhy()
    {
        using TcpListener other = cluster.Listen(host: 2, 30091);
        await cluster.CreateWebAsync(ServiceBuilder.Replicated("page").Publish(30091, 8080));
        await cluster.WaitUntilAsync("another host responds", async () =>
        {
            try
            {
                return (await cluster.GetPageAsync(3, 30091)).Contains("service page", StringComparison.Ordinal);
            }
            catch (Exception e) when (e is HttpRequestException or SocketException)
            {
                return false;
            }
        });

        ToolResult doctor = await cluster.CtlFromOutsideAsync("network", "doctor");

        Assert.Equal(1, doctor.ExitCode);
        Assert.Contains(
            "node-2 reports: Port 30091/tcp is not published on this host: it is in use by another process",
            doctor.Output,
            StringComparison.Ordinal
        );
        Assert.Contains("Who can fix it: the administrator of node-2.", doctor.Output, StringComparison.Ordinal);
        await cluster.RemoveAsync("page");
    }

    private Task<ToolResult> CreateSleeperAsync(string name, params string[] more) =>
        cluster.CtlAsync([
            "service",
            "create",
            "--name",
            name,
            "--runtime",
            "process",
            "--command",
            "/bin/sleep",
            "--args",
            "100000",
            .. more,
        ]);
}
