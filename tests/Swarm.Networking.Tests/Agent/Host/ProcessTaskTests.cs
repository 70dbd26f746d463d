// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Swarm.Runtime.Process;
using static Swarm.Agent.Networking.Tests.Mapping.Cluster;
using TaskState = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Agent.Networking.Tests.Host;

/// <summary>Tests processes that the executor starts on a node's networks.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class ProcessTaskTests : IAsyncDisposable
{
    private readonly TestHosts _hosts = new();
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("swarm-process-networks-");

    public async ValueTask DisposeAsync()
    {
        await _hosts.DisposeAsync();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task Process_HasItsNetworks_BeforeItsFirstInstruction()
    {
        await _hosts.First.StartAsync();
        await _hosts.First.Manager.SendAsync(BackNetwork(), IngressNetwork(), NodeItem(1), WebService(), Web(1, 1, TaskState.Starting));

        string[] lines = await RunAsync("ip -o -4 addr show eth1; ip route show default; cat /etc/resolv.conf", BackNetwork());

        Assert.Contains(" inet 10.0.1.11/24 ", lines[0], StringComparison.Ordinal);
        Assert.StartsWith("default via 10.0.0.201 dev eth0", lines[1], StringComparison.Ordinal);
        Assert.Equal("nameserver 127.0.0.11", lines[2]);
    }

    [Fact]
    public async Task Process_InItsOwnNetwork_CanListenOnEachPortWithoutRoot()
    {
        await _hosts.First.StartAsync();
        await _hosts.First.Manager.SendAsync(BackNetwork(), IngressNetwork(), NodeItem(1), WebService(), Web(1, 1, TaskState.Starting));

        Assert.Equal(["0"], await RunAsync("cat /proc/sys/net/ipv4/ip_unprivileged_port_start", BackNetwork()));
    }

    [Fact]
    public async Task Process_WithoutNetworks_StaysInTheNetworkOfTheNode()
    {
        await _hosts.First.StartAsync();

        Assert.Equal([new FileInfo("/proc/self/ns/net").LinkTarget!], await RunAsync("readlink /proc/self/ns/net"));
    }

    // Runs a script as task 1 and returns its output.
    private async Task<string[]> RunAsync(string script, params NetworkChange[] networks)
    {
        await using var executor = new ProcessExecutor(
            new ProcessExecutorOptions
            {
                StateDirectory = _directory.FullName,
                CgroupDirectory = "",
                DefaultUser = "root",
            }
        );
        ClusterTask task = TaskObject(1, networks.Length == 0 ? [] : [IngressNetwork(), .. networks]);
        task.Spec = new TaskSpec { Generic = ProcessExecutor.Pack(new ProcessSpec { Command = "/bin/sh", Args = { "-c", script } }) };
        await using ITaskController controller = executor.CreateController(task, new Dependencies(_hosts.First.Networks));
        await controller.PrepareAsync();
        await controller.StartAsync();
        await controller.WaitAsync().WaitAsync(TestLimits.Hang);
        var lines = new List<string>();
        await foreach (TaskLogLine line in ((ITaskLogSource)controller).ReadLogsAsync(new LogSubscriptionOptions()))
        {
            lines.Add(Encoding.UTF8.GetString(line.Data.Span));
        }

        await controller.RemoveAsync();
        await _hosts.First.Networks.ReleaseAsync(task.Id);
        return [.. lines];
    }

    private sealed class Dependencies(ITaskNetworks networks) : ITaskDependencies
    {
        public ITaskNetworks Networks => networks;

        public Secret? GetSecret(string id) => null;

        public Config? GetConfig(string id) => null;
    }
}
