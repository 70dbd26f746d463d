// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Load.Scale;

/// <summary>The CPU time of the managers and of the load generators, in seconds, and the size of the largest manager.</summary>
internal sealed record ProcessUsage(double ManagerSeconds, double LoadSeconds, long Memory, int Threads);

/// <summary>The processes in a run: the managers, and the processes that host the simulated nodes.</summary>
internal sealed class LoadedCluster(ScaleOptions options) : IDisposable
{
    private const int MaxNodesPerProcess = 2500;

    private readonly List<Process> _groups = [];

    public List<ManagerProcess> Managers { get; } = [];

    public Control.ControlClient Control => Managers[0].Control;

    /// <summary>Gets the nodes' most recent status, for error messages.</summary>
    public GroupStatus? LastStatus { get; private set; }

    /// <returns>The worker join token, and the root certificate that nodes report.</returns>
    public async Task<(string Token, NodeTLSInfo Tls)> StartManagersAsync(CancellationToken limit)
    {
        Managers.Add(new ManagerProcess(options, "manager-0", []));
        NodeTLSInfo tls = await WaitForManagerAsync("manager-0", limit);
        JoinTokens tokens = (await Control.ListClustersAsync(new(), cancellationToken: limit)).Clusters[0].RootCa.JoinTokens;
        for (int i = 1; i < options.Managers; i++)
        {
            Managers.Add(new ManagerProcess(options, $"manager-{i}", ["--join-addr", Managers[0].Address, "--join-token", tokens.Manager]));
            await WaitForManagerAsync($"manager-{i}", limit);
        }

        return (tokens.Worker, tls);
    }

    public async Task StartAsync(CancellationToken limit)
    {
        (string token, NodeTLSInfo tls) = await StartManagersAsync(limit);
        int groups = ((options.Nodes - 1) / MaxNodesPerProcess) + 1;

        // The simulated nodes share the CPUs with the managers, so they run with low-overhead runtime settings.
        string runtimeConfig = Path.Combine(AppContext.BaseDirectory, "generator.runtimeconfig.json");
        string assembly = typeof(NodeGroup).Assembly.Location;
        for (int i = 0; i < groups; i++)
        {
            var start = new ProcessStartInfo("dotnet", ["exec", "--runtimeconfig", runtimeConfig, assembly, NodeGroup.Command]);
            start.RedirectStandardInput = start.RedirectStandardOutput = true;
            _groups.Add(Process.Start(start)!);
            _groups[i]
                .StandardInput.WriteLine(
                    JsonSerializer.Serialize(
                        new GroupSettings(
                            i,
                            groups,
                            options.Nodes,
                            Math.Max(1, options.Joins / groups),
                            options.AllStates,
                            options.Kind == ProgramKind.SwarmKit,
                            options.IsImpatient,
                            token,
                            [.. Managers.Select(manager => manager.Address)],
                            tls.ToByteArray()
                        )
                    )
                );
        }

        // The processes respond once they have generated their keys.
        await SendAsync(new(GroupAction.Status), limit);
    }

    /// <summary>Sends a request to every node process and sums the responses.</summary>
    public async Task<GroupStatus> SendAsync(GroupRequest request, CancellationToken limit)
    {
        Managers.ForEach(manager => manager.ThrowIfEnded());
        _groups.ForEach(group => group.StandardInput.WriteLine(JsonSerializer.Serialize(request)));
        List<GroupStatus> all = [];
        foreach (Process group in _groups)
        {
            string? line = await group.StandardOutput.ReadLineAsync(limit);
            all.Add(
                JsonSerializer.Deserialize<GroupStatus>(
                    line ?? throw new ScaleException("a process with nodes ended. Check the free memory.")
                )!
            );
        }

        return LastStatus = all.Aggregate(
            (a, b) =>
                new(
                    a.Sessions + b.Sessions,
                    a.Running + b.Running,
                    a.Draining + b.Draining,
                    a.Assigned + b.Assigned,
                    a.Samples + b.Samples,
                    a.Late + b.Late,
                    a.Reopened + b.Reopened,
                    a.Bytes + b.Bytes,
                    [.. a.Delays, .. b.Delays],
                    a.Error ?? b.Error
                )
        );
    }

    public ProcessUsage ReadUsage()
    {
        Process[] managers = [.. Managers.Select(manager => manager.Process)];
        Array.ForEach([.. managers, .. _groups], process => process.Refresh());
        Process largest = managers.MaxBy(process => process.WorkingSet64)!;
        return new(
            managers.Sum(process => process.TotalProcessorTime.TotalSeconds),
            _groups.Sum(process => process.TotalProcessorTime.TotalSeconds) + Environment.CpuUsage.TotalTime.TotalSeconds,
            largest.WorkingSet64,
            largest.Threads.Count
        );
    }

    /// <summary>Drains a node, rereading it after a version conflict.</summary>
    public async Task DrainAsync(Node node, CancellationToken limit)
    {
        while (true)
        {
            node.Spec.Availability = NodeSpec.Types.Availability.Drain;
            try
            {
                await Control.UpdateNodeAsync(
                    new()
                    {
                        NodeId = node.Id,
                        NodeVersion = node.Meta.Version,
                        Spec = node.Spec,
                    },
                    cancellationToken: limit
                );
                return;
            }
            catch (RpcException e) when (e.Status.Detail.Contains("out of sequence", StringComparison.Ordinal))
            {
                node = (await Control.GetNodeAsync(new() { NodeId = node.Id }, cancellationToken: limit)).Node;
            }
        }
    }

    public async Task<IList<Node>> ListManagersAsync(CancellationToken limit) =>
        (await Control.ListNodesAsync(new() { Filters = new() { Roles = { NodeRole.Manager } } }, cancellationToken: limit)).Nodes;

    public void Dispose()
    {
        _groups.ForEach(group => group.Kill());
        Managers.ForEach(manager => manager.Dispose());
    }

    // Waits for a new manager to become ready, then drains it, because it would actually run any tasks assigned to it.
    private async Task<NodeTLSInfo> WaitForManagerAsync(string name, CancellationToken limit)
    {
        while (true)
        {
            await Task.Delay(100, limit);
            Managers.ForEach(manager => manager.ThrowIfEnded());
            try
            {
                await Managers[^1].Control.ListClustersAsync(new(), cancellationToken: limit);
                if (
                    (await ListManagersAsync(limit)).FirstOrDefault(node => node.Description?.Hostname == name) is
                    { ManagerStatus: not null } node
                )
                {
                    await DrainAsync(node, limit);
                    return node.Description.TlsInfo;
                }
            }
            catch (RpcException)
            {
                // The manager is not accepting requests yet.
            }
        }
    }
}
