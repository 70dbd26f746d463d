// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Load.Scale;

/// <summary>Runs the steps given on the command line and prints a row for each.</summary>
internal sealed class ScaleRun(ScaleOptions options, LoadedCluster cluster)
{
    private readonly ScaleTable _table = new(options);
    private CancellationToken _limit;
    private (long Time, ProcessUsage Usage, GroupStatus Status) _begin;
    private long _emptyMemory;
    private string _networkId = "";
    private string _note = "";
    private int _services;
    private int _tasks;

    // Nodes join in numerical order, and are drained or killed in the same order.
    private int _joined;
    private int _retired;
    private int _killed;

    public static async Task<ScaleTable> RunAsync(ScaleOptions options)
    {
        if (!options.Pauses)
        {
            // A killed child process would leave its diagnostic socket and pipes in TMPDIR. Perf maps do not need them.
            Environment.SetEnvironmentVariable("DOTNET_EnableDiagnostics_IPC", "0");
            Environment.SetEnvironmentVariable("DOTNET_EnableDiagnostics_Debugger", "0");
        }

        using var cluster = new LoadedCluster(options);
        var run = new ScaleRun(options, cluster);
        run._table.PrepareFile();
        await run.LimitAsync("the start", options.Limit, run.StartAsync);
        foreach (ScaleStep step in options.Steps)
        {
            if (options.Pauses)
            {
                Console.WriteLine(
                    $"Manager pid: {string.Join(' ', cluster.Managers.Select(manager => manager.Process.Id))}. Press Enter for {step.Text}."
                );
                Console.ReadLine();
            }

            await run.LimitAsync(step.Text, options.Limit + TimeSpan.FromSeconds(step.Name is "idle" or "stall" ? step.Count : 0), () =>
                run.MeasureAsync(step)
            );
        }

        return run._table;
    }

    private async Task LimitAsync(string name, TimeSpan time, Func<Task> work)
    {
        using var limit = new CancellationTokenSource(time);
        _limit = limit.Token;
        try
        {
            await work();
        }
        catch (Exception e) when (e is OperationCanceledException or RpcException)
        {
            cluster.Managers.ForEach(manager => manager.ThrowIfEnded());
            string state = cluster.LastStatus is not { } status
                ? ""
                : $" {status.Sessions} of {_joined - _killed} nodes have a session, and {status.Running} of {_tasks} tasks run."
                    + $" {status.Draining} tasks run on drained nodes. Last error of a node: {status.Error ?? "none"}";
            string problem = limit.IsCancellationRequested ? $"did not end within {time.TotalSeconds} s (--limit)" : $"failed: {e.Message}";
            throw new ScaleException($"{name} {problem}.{state}");
        }
    }

    private async Task StartAsync()
    {
        await cluster.StartAsync(_limit);
        if (options.HasNetwork)
        {
            var spec = new NetworkSpec
            {
                Annotations = new() { Name = "load" },
                DriverConfig = new() { Name = "overlay" },
            };
            spec.Ipam = new() { Configs = { new IPAMConfig { Subnet = "10.128.0.0/14" } } };
            _networkId = (await cluster.Control.CreateNetworkAsync(new() { Spec = spec }, cancellationToken: _limit)).Network.Id;
        }

        _emptyMemory = cluster.ReadUsage().Memory;
        _table.PrintHeader();
    }

    private async Task MeasureAsync(ScaleStep step)
    {
        _note = "";
        await (
            step.Name switch
            {
                "join" => JoinAsync(step.Count == 0 ? options.Nodes : _joined + step.Count),
                "idle" => IdleAsync(step.Count),
                "latency" => MeasureLatencyAsync(step.Count),
                "create" => CreateAsync(step.Count, step.Kind),
                "drain" => DrainAsync(step.Count),
                "kill" => KillAsync(step.Count),
                "cpu" => LimitCpuAsync(step.Count),
                "stall" => StallAsync(step.Count),
                "restart" => RestartAsync(),
                _ => KillLeaderAsync(),
            }
        );
        double seconds = Stopwatch.GetElapsedTime(_begin.Time).TotalSeconds;
        ProcessUsage usage = cluster.ReadUsage();
        GroupStatus status = await cluster.SendAsync(new(GroupAction.End), _limit);
        double[] delays = [.. status.Delays.Order()];
        double Percentile(double share) => delays.Length == 0 ? double.NaN : delays[(int)Math.Ceiling(share * delays.Length) - 1];
        double Idle(double value) => step.Name == "idle" ? value : double.NaN;
        double processor = usage.ManagerSeconds - _begin.Usage.ManagerSeconds;
        int nodes = _joined - _killed;
        _table.Add(
            step,
            [
                nodes,
                _tasks,
                seconds,
                processor,
                usage.LoadSeconds - _begin.Usage.LoadSeconds,
                usage.Memory / 1048576.0,
                usage.Threads,
                Percentile(0.5),
                Percentile(0.99),
                status.Late - _begin.Status.Late,
                status.Reopened - _begin.Status.Reopened,
                Idle(100 * processor / seconds),
                Idle((usage.Memory - _emptyMemory) / 1024.0 / nodes),
                Idle((status.Bytes - _begin.Status.Bytes) / seconds / nodes),
            ],
            _note
        );
    }

    private async Task BeginAsync(Measured measured)
    {
        ProcessUsage usage = cluster.ReadUsage();
        GroupStatus status = await cluster.SendAsync(new(GroupAction.Begin, Measured: measured), _limit);
        _begin = (Stopwatch.GetTimestamp(), usage, status);
    }

    // Polls only the nodes' counters, to avoid adding load to the managers.
    private async Task WaitAsync(int samples = 0)
    {
        GroupStatus status;
        do
        {
            await Task.Delay(20, _limit);
            status = await cluster.SendAsync(new(GroupAction.Status), _limit);
        } while (status.Sessions < _joined - _killed || status.Running < _tasks || status.Draining > 0 || status.Samples < samples);
    }

    private async Task JoinAsync(int total)
    {
        await BeginAsync(Measured.Join);
        await cluster.SendAsync(new(GroupAction.Join, _joined, _joined = total), _limit);
        await WaitAsync();
    }

    private async Task IdleAsync(int seconds)
    {
        await BeginAsync(Measured.Heartbeat);
        await Task.Delay(TimeSpan.FromSeconds(seconds), _limit);
        cluster.Managers.ForEach(manager => manager.ThrowIfEnded());
    }

    private async Task MeasureLatencyAsync(int services)
    {
        await BeginAsync(Measured.Assigned);
        for (int i = 0; i < services; i++)
        {
            // SwarmKit batches changes for up to 100 ms. Jitter keeps requests from always arriving at the same point in that window.
            await Task.Delay(Random.Shared.Next(100, 200), _limit);
            await CreateServiceAsync(1, "wait");
            await WaitAsync();
        }
    }

    private async Task CreateAsync(int replicas, string kind)
    {
        await BeginAsync(Measured.LastState);
        await CreateServiceAsync(replicas, kind);
        await WaitAsync(kind == "wait" ? 0 : replicas);
    }

    private async Task CreateServiceAsync(int replicas, string kind)
    {
        var task = new TaskSpec
        {
            Container = new ContainerSpec { Image = "simulated:1", Args = { kind, $"{Stopwatch.GetTimestamp()}" } },
            Restart = new RestartPolicy
            {
                Condition = kind == "end" ? RestartPolicy.Types.RestartCondition.None : RestartPolicy.Types.RestartCondition.Any,
                Delay = new Duration { Seconds = kind == "fail" ? 5 : 0 },
            },
        };
        if (options.HasNetwork)
        {
            task.Networks.Add(new NetworkAttachmentConfig { Target = _networkId });
        }

        var spec = new ServiceSpec
        {
            Annotations = new() { Name = $"load-{_services}" },
            Task = task,
            Replicated = new() { Replicas = (ulong)replicas },
        };
        try
        {
            await cluster.Control.CreateServiceAsync(new() { Spec = spec }, cancellationToken: _limit);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.AlreadyExists)
        {
            // An earlier attempt created the service, but its response was lost.
        }

        _services++;
        _tasks += kind == "wait" ? replicas : 0;
    }

    private HashSet<string> Retire(int count) => [.. Enumerable.Range((_retired += count) - count, count).Select(ThinNode.NameOf)];

    private async Task DrainAsync(int count)
    {
        HashSet<string> names = Retire(count);
        List<Node> nodes = [];

        // One response holds about 2,000 nodes.
        foreach (string[] chunk in names.Chunk(500))
        {
            nodes.AddRange(
                (await cluster.Control.ListNodesAsync(new() { Filters = new() { Names = { chunk } } }, cancellationToken: _limit)).Nodes
            );
        }

        await cluster.SendAsync(new(GroupAction.Drain, _retired - count, _retired), _limit);
        await BeginAsync(Measured.LastState);
        await Parallel.ForEachAsync(
            nodes,
            new ParallelOptions { MaxDegreeOfParallelism = 64, CancellationToken = _limit },
            async (node, limit) => await cluster.DrainAsync(node, limit)
        );
        await WaitAsync();
    }

    private async Task KillAsync(int count)
    {
        HashSet<string> names = Retire(count);
        var request = new WatchRequest
        {
            Entries =
            {
                new WatchRequest.Types.WatchEntry { Kind = "node", Action = WatchActionKind.WatchActionUpdate },
            },
        };
        using var watch = new Watch.WatchClient(cluster.Managers[0].Channel).Watch(request, cancellationToken: _limit);

        // The first message confirms that the watch has started.
        await watch.ResponseStream.MoveNext(_limit);
        await cluster.SendAsync(new(GroupAction.Kill, _retired - count, _retired), _limit);
        _killed += count;
        long killed = Stopwatch.GetTimestamp();
        while (names.Count > 0 && await watch.ResponseStream.MoveNext(_limit))
        {
            foreach (Node node in watch.ResponseStream.Current.Events.Select(change => change.Object.Node))
            {
                if (
                    node.Status?.State == NodeStatus.Types.State.Down
                    && names.Remove(node.Description?.Hostname ?? "")
                    && names.Count == count - 1
                )
                {
                    await BeginAsync(Measured.LastState);
                }
            }
        }

        TimeSpan first = Stopwatch.GetElapsedTime(killed, _begin.Time);
        TimeSpan last = Stopwatch.GetElapsedTime(killed);
        _note =
            names.Count > 0
                ? throw new ScaleException($"the manager ended the watch before {names.Count} nodes were DOWN. Repeat the run.")
                : $"DOWN from {first.TotalSeconds:0.0} to {last.TotalSeconds:0.0} s after the kill.";
        await WaitAsync();
    }

    // Takes the median of several windows, so that one garbage collection does not count.
    private async Task LimitCpuAsync(int headroom)
    {
        await BeginAsync(Measured.Heartbeat);
        TimeSpan window = TimeSpan.FromSeconds(6);
        List<double> cores = [];
        for (int i = 0; i < 5; i++)
        {
            TimeSpan[] before = ReadCpuTimes();
            await Task.Delay(window, _limit);
            cores.Add(ReadCpuTimes().Zip(before, (end, start) => (end - start) / window).Max());
        }

        double limit = cores.Order().ElementAt(cores.Count / 2) * headroom;
        cluster.Managers.ForEach(manager => manager.LimitCpu(limit));
        _note = $"Limited to {limit:0.000} cores.";

        TimeSpan[] ReadCpuTimes()
        {
            cluster.Managers.ForEach(manager => manager.Process.Refresh());
            return [.. cluster.Managers.Select(manager => manager.Process.TotalProcessorTime)];
        }
    }

    private async Task StallAsync(int seconds)
    {
        cluster.Managers.ForEach(manager => manager.Signal("STOP"));
        await Task.Delay(TimeSpan.FromSeconds(seconds), _limit);
        await BeginAsync(Measured.Nothing);
        cluster.Managers.ForEach(manager => manager.Signal("CONT"));
        await RecoverAsync();
    }

    private async Task RestartAsync()
    {
        cluster.Managers.ForEach(manager => manager.Restart());
        await BeginAsync(Measured.Nothing);
        await RecoverAsync();
    }

    private async Task KillLeaderAsync()
    {
        string address = (await cluster.ListManagersAsync(_limit)).First(node => node.ManagerStatus.Leader).ManagerStatus.Addr;
        ManagerProcess leader = cluster.Managers.First(manager => manager.Address == address);
        cluster.Managers.Remove(leader);
        using (leader)
        {
            await BeginAsync(Measured.Nothing);
            leader.Process.Kill();
            await RecoverAsync();
        }
    }

    // Notes the recovery curve: when the number of nodes with a session last rose to each share of the cluster.
    private async Task RecoverAsync()
    {
        int[] percents = [10, 25, 50, 75, 90, 100];
        double?[] reached = new double?[percents.Length];
        int surplus = _begin.Status.Assigned - _tasks;
        Task<double> write = WriteAsync();
        GroupStatus status;
        do
        {
            await Task.Delay(100, _limit);
            status = await cluster.SendAsync(new(GroupAction.Status), _limit);
            for (int i = 0; i < percents.Length; i++)
            {
                reached[i] = status.Sessions * 100 < (_joined - _killed) * percents[i] ? null : reached[i] ?? Elapsed();
            }
        } while (!write.IsCompleted || reached[^1] is null || status.Running < _tasks);

        string curve = string.Join(", ", percents.Zip(reached, (percent, seconds) => $"{percent}% {seconds:0.0} s"));
        _note = $"First write after {await write:0.0} s. Nodes back: {curve}.";
        if (status.Assigned - _tasks - surplus is > 0 and int replaced)
        {
            throw new ScaleException($"{replaced} healthy tasks were replaced. {_note}");
        }

        double Elapsed() => Stopwatch.GetElapsedTime(_begin.Time).TotalSeconds;

        async Task<double> WriteAsync()
        {
            for (int before = _services; _services == before; await Task.Delay(20, _limit))
            {
                await CreateServiceAsync(1, "wait").ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return Elapsed();
        }
    }
}
