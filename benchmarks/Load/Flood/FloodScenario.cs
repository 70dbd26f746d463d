// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Load.Hosts;
using Load.Scale;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;

namespace Load.Flood;

/// <summary>Offers three CPU-limited hosts ten times what they can serve, and checks that the cluster stays usable.</summary>
internal sealed class FloodScenario(string directory, string kind, string client, int seconds, CancellationToken stop)
{
    private const double Cores = 0.5;
    private const int Overload = 10;

    // The peak varies between measurements, and the flood must be at least ten times the highest one.
    private const double PeakMargin = 1.2;
    private const double MinUsefulShare = 0.7;
    private const int WarmUpSeconds = 5;
    private const int PeakSeconds = 5;

    // A throttled process waits for the rest of its 100 ms period, however little it has to do.
    private const double LatencyNoiseMs = 100;

    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxOperatorTime = TimeSpan.FromSeconds(5);
    private static readonly string[] Clients = ["remote", "forwarded", "embedded", "raw"];

    private readonly string[] _addresses = Loopback.FindAddresses(HostGroup.Size);
    private readonly List<CpuLimit> _limits = [];
    private bool _hasLostSession;

    public static Task<int> RunAsync(string[] args) =>
        ProcessRun.RunAsync(
            async (state, stop) =>
            {
                int seconds = 60;
                if (args is ["--seconds", string value, .. string[] rest])
                {
                    seconds = int.Parse(value, null);
                    args = rest;
                }

                (string Kind, string Client)[] rows = [.. (args.Length > 0 ? args : FloodRequests.Kinds).SelectMany(ParseRows)];
                Console.WriteLine(
                    "| flood | client | peak/s | offered | useful | busiest host, cores | rejected | timed out | other errors | longest GC pause | slowest operator command "
                        + "| latency before; 10 s after | result |\n|---|---|---|---|---|---|---|---|---|---|---|---|---|"
                );
                int failures = 0;
                foreach ((int index, (string kind, string client)) in rows.Index())
                {
                    failures += await new FloodScenario(Path.Combine(state, $"{index}"), kind, client, seconds, stop).RunAsync() ? 0 : 1;
                }

                if (failures > 0)
                {
                    throw new InvalidDataException($"{failures} of {rows.Length} floods missed a criterion");
                }
            }
        );

    private static IEnumerable<(string, string)> ParseRows(string text) =>
        text.Split(':') switch
        {
            [string kind] when FloodRequests.Kinds.Contains(kind) => Clients.Select(client => (kind, client)),
            [string kind, string client] when FloodRequests.Kinds.Contains(kind) && Clients.Contains(client) => [(kind, client)],
            _ => throw new InvalidDataException(
                $"'{text}' is not KIND[:CLIENT]. Kinds: {string.Join(", ", FloodRequests.Kinds)}. Clients: {string.Join(", ", Clients)}"
            ),
        };

    private static async Task<double> MeasureLatencyAsync(Func<string, int, Task<double>> generator)
    {
        var times = new List<double>();
        var time = Stopwatch.StartNew();
        while (times.Count < 5 && time.Elapsed < FloodGenerator.Patience)
        {
            times.Add(await generator("time", 0));
        }

        return times.Median();
    }

    private async Task<bool> RunAsync()
    {
        try
        {
            // The runtime would choose this count if the limit applied from the start. It applies after the warm-up instead.
            using var hosts = new HostGroup("flood", stop) { Variables = { ["DOTNET_PROCESSOR_COUNT"] = "1" } };

            // On half a core, tiered compilation keeps raising the capacity for minutes, so no peak could be measured.
            hosts.Variables["DOTNET_TieredCompilation"] = "0";
            using var outside = new HostGroup("flood-client", stop);
            await hosts.StartAsync(host => [Path.Combine(directory, $"host-{host}"), _addresses[host], string.Join(',', _addresses)], true);
            await hosts.WaitAsync("manager", HostGroup.Size);
            await hosts.CallAsync(0, "client-files");
            int leader = Array.IndexOf(await hosts.CallAllAsync("leader"), 1);
            await using var admin = SwarmClient.Connect(
                [_addresses[leader]],
                ClientFile.Load(Path.Combine(directory, "host-0-operator.swarm"))
            );
            await CreateServicesAsync(admin);
            await hosts.CallAllAsync("hold");
            if (client == "embedded")
            {
                return await MeasureAsync(hosts, admin, (command, count) => hosts.CallAsync(leader, command, count));
            }

            string target = _addresses[client == "forwarded" ? (leader + 1) % HostGroup.Size : leader];
            outside.Add([Path.Combine(directory, "host-0-flood.swarm"), target, client]);
            return await MeasureAsync(hosts, admin, (command, count) => outside.CallAsync(0, command, count));
        }
        finally
        {
            _limits.ForEach(static limit => limit.Dispose());
        }
    }

    private async Task CreateServicesAsync(SwarmClient admin)
    {
        // The printer exits, so that no process outlives its host.
        ServiceBuilder printer = ServiceBuilder
            .ReplicatedBatchJob(FloodRequests.LogService)
            .Process("/usr/bin/seq", $"{FloodRequests.LogLines}");
        await (await admin.Services.CreateAsync(printer, stop)).WaitAsync(cancellationToken: stop);
        if (kind is "lists" or "watches")
        {
            ServiceBuilder pending = ServiceBuilder.Replicated("pending", FloodRequests.ListedTasks).Process("/bin/true");
            await admin.Services.CreateAsync(pending.Constraint("node.hostname==none"), stop);
        }
    }

    private async Task<bool> MeasureAsync(HostGroup hosts, SwarmClient admin, Func<string, int, Task<double>> generator)
    {
        // Our job clients batch their commands, so they need many more callers to reach their peak.
        int[] callers = kind == "enqueues" && client != "raw" ? [256, 2_000] : [16, 48];
        await generator("select", Array.IndexOf(FloodRequests.Kinds, kind));
        await generator("seconds", WarmUpSeconds);
        await generator("closed-loop", callers[0]);
        await generator("closed-loop", callers[1]);
        await OperateAsync(admin);
        foreach (Process host in hosts.Processes)
        {
            _limits.Add(new CpuLimit($"{host.Id}", Cores));
            _limits[^1].Add(host);
        }

        double before = await MeasureLatencyAsync(generator);
        await generator("seconds", PeakSeconds);
        double peak = Math.Max(await MeasureRateAsync("closed-loop", callers[0]), await MeasureRateAsync("closed-loop", callers[1]));

        await generator("seconds", seconds);
        Task<double> flood = MeasureRateAsync("open-loop", (int)Math.Ceiling(Overload * PeakMargin * peak));
        TimeSpan slowest = TimeSpan.Zero;
        TimeSpan[] cpuBefore = [.. hosts.Processes.Select(static host => host.TotalProcessorTime)];
        while (await Task.WhenAny(flood, Task.Delay(500, stop)) != flood)
        {
            TimeSpan time = await OperateAsync(admin);
            slowest = time > slowest ? time : slowest;
        }

        double throughput = await flood;

        // Far below the limit, the bottleneck was the generator or the machine.
        double cores = hosts.Processes.Select((host, i) => host.TotalProcessorTime - cpuBefore[i]).Max().TotalSeconds / seconds;
        await Task.Delay(Recovery, stop);
        double after = await MeasureLatencyAsync(generator);
        double failed = await generator("failed", 0);
        double rejected = await generator("rejected", 0);
        double abandoned = await generator("abandoned", 0);

        // Measure the peak again, because an understated peak would flatter the result.
        await generator("seconds", PeakSeconds);
        peak = Math.Max(peak, await MeasureRateAsync("closed-loop", callers[1]));
        double useful = throughput / peak;
        double offered = await generator("offered", 0) / peak;
        double pause = (await hosts.CallAllAsync("longest-pause")).Max();
        (bool IsMissed, string Text)[] criteria =
        [
            ((await hosts.CallAllAsync("lost-leases")).Sum() > 0, "lost a lease"),
            ((await hosts.CallAllAsync("elections")).Sum() > 0, "lost the leader"),
            (_hasLostSession, "lost a session"),
            (offered < Overload, "too few requests offered"),
            // A client that never slows down makes the manager reject nine requests for each one that it serves. That costs 50 µs each.
            (!(useful >= MinUsefulShare) && client != "raw", "low throughput"),
            (failed > 0, "errors that are not retryable"),
            (slowest >= MaxOperatorTime, "operator locked out"),
            (after > (2 * before) + LatencyNoiseMs, "slow afterward"),
        ];
        string[] missed = [.. criteria.Where(static c => c.IsMissed).Select(static c => c.Text)];
        Console.WriteLine(
            $"| {kind} | {client} | {peak:N0} | {offered:0.0}x | {100 * useful:0} % | {cores:0.00} | {rejected:N0} "
                + $"| {abandoned:N0} | {failed:N0} | {pause:0.0} s | {slowest.TotalSeconds:0.0} s | {before:0} ms; {after:0} ms "
                + $"| {(missed.Length == 0 ? "ok" : string.Join(", ", missed))} |"
        );
        return missed.Length == 0;

        // Jobs can be stored faster than they can run, but only until the backlog is full. So count those that ran.
        async Task<double> MeasureRateAsync(string command, int count)
        {
            double handled = (await hosts.CallAllAsync("handled")).Sum();
            var time = Stopwatch.StartNew();
            double responses = await generator(command, count);
            double jobs = ((await hosts.CallAllAsync("handled")).Sum() - handled) / time.Elapsed.TotalSeconds;
            return kind != "enqueues" ? responses : jobs / (client == "raw" ? FloodRequests.RawBatchSize : 1);
        }
    }

    // Reads and writes under the operator's own identity, and returns how long the slower of the two took.
    private async Task<TimeSpan> OperateAsync(SwarmClient admin)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(2 * MaxOperatorTime);
        try
        {
            var time = Stopwatch.StartNew();
            _hasLostSession |= (await admin.Nodes.ListAsync(null, limit.Token)).Any(static node =>
                node.Status.State != NodeStatus.Types.State.Ready
            );
            TimeSpan read = time.Elapsed;
            time.Restart();
            var spec = new ConfigSpec
            {
                Annotations = new() { Name = $"c{Guid.NewGuid():N}" },
                Data = Google.Protobuf.ByteString.CopyFromUtf8("x"),
            };
            await admin.Configs.CreateAsync(spec, limit.Token);
            return time.Elapsed > read ? time.Elapsed : read;
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException && !stop.IsCancellationRequested)
        {
            return 2 * MaxOperatorTime;
        }
    }
}
