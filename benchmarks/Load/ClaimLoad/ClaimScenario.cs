// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Load.Hosts;

namespace Load.ClaimLoad;

/// <summary>Measures jobs, keys and locks on three processes, with disks and TLS.</summary>
internal sealed partial class ClaimScenario(HostGroup hosts, string directory)
{
    private const int RequestsOfCaller = 500;
    private const int Callers = 64;
    private const int Probes = 600;

    // The first rounds warm up the JIT compiler.
    private const int WarmUpRounds = 2;
    private const int Rounds = 3;

    private readonly string[] _addresses = Loopback.FindAddresses(HostGroup.Size);

    public static Task<int> RunAsync(string[] args)
    {
        int keys = args.Length > 0 ? int.Parse(args[0], null) : 10_000;
        int waiting = args.Length > 1 ? int.Parse(args[1], null) : 0;
        return RunOnHostsAsync(scenario => scenario.MeasureAsync(keys, waiting));
    }

    private static Task<int> RunOnHostsAsync(Func<ClaimScenario, Task> measure) =>
        ProcessRun.RunAsync(
            async (state, stop) =>
            {
                using var group = new HostGroup("claims", stop) { Timeout = TimeSpan.FromMinutes(15) };
                var scenario = new ClaimScenario(group, state);
                await group.StartAsync(scenario.GetSettings, together: true);
                await measure(scenario);
            }
        );

    private string GetStateDirectory(int host) => Path.Combine(directory, $"host-{host}");

    private string[] GetSettings(int host) => [GetStateDirectory(host), _addresses[host], string.Join(',', _addresses)];

    private async Task MeasureAsync(int keys, int waiting)
    {
        await hosts.WaitAsync("manager", HostGroup.Size);
        await hosts.CallAllAsync("hold");
        Console.WriteLine("| work | result |\n|---|---|");

        var time = Stopwatch.StartNew();
        await hosts.CallAsync(0, "keys", keys);
        await hosts.WaitAsync("running", keys);
        Console.WriteLine($"| {keys:N0} keys in new processes, until all run | {time.Elapsed.TotalSeconds:0.0} s |");
        await PrintMemoryAsync("with a third of these keys");
        await (waiting == 0 ? MeasureCallsAsync() : FillAsync(waiting));

        // Killing the leader is the worst case: recovery includes an election, and the new leader must also read any backlog.
        int leader = Array.IndexOf(await hosts.CallAllAsync("leader"), 1);
        time.Restart();
        hosts.Kill(leader);
        await hosts.WaitAsync("running", keys);
        Console.WriteLine($"| after kill -9 of the leader, until all keys run again | {time.Elapsed.TotalSeconds:0.0} s |");
        if (waiting > 0)
        {
            time.Restart();
            Directory.Delete(GetStateDirectory(leader), recursive: true);
            hosts.Add(GetSettings(leader));
            await hosts.WaitAsync("resources", HostGroup.Size * (waiting + keys));
            Console.WriteLine($"| until a new manager has all waiting jobs | {time.Elapsed.TotalSeconds:0.0} s |");
        }

        Console.WriteLine($"| other hosts that have lost a lease | {(await hosts.CallAllAsync("lost")).Sum()} |");
        if (waiting > 0)
        {
            double[] heaps = await hosts.CallAllAsync("heap");
            Console.WriteLine($"| live heap of the smallest and the largest host | {heaps.Min():0} MiB; {heaps.Max():0} MiB |");
            time.Restart();
            await hosts.CallAsync(0, "pause", 0);
            await hosts.WaitAsync("handled", waiting);
            Console.WriteLine($"| until the hosts have run the waiting jobs | {time.Elapsed.TotalSeconds:0.0} s |");
        }
    }

    private async Task MeasureCallsAsync()
    {
        for (int i = 0; i < HostGroup.Size; i++)
        {
            await hosts.CallAsync(i, "callers", (Callers + i) / HostGroup.Size);
        }

        var rates = new List<double>();
        for (int round = 1; round <= WarmUpRounds + Rounds; round++)
        {
            var time = Stopwatch.StartNew();
            await hosts.CallAllAsync("enqueue", RequestsOfCaller);
            await hosts.WaitAsync("handled", round * Callers * RequestsOfCaller);
            rates.Add(Callers * RequestsOfCaller / time.Elapsed.TotalSeconds);
        }

        string all = string.Join("; ", rates.Select(static rate => $"{rate:N0}"));
        Console.WriteLine($"| empty jobs per second, {Callers} callers | {rates[WarmUpRounds..].Median():N0} (all rounds: {all}) |");
        var locks = new List<double>();
        for (int i = 0; i < Probes; i++)
        {
            await hosts.CallAsync(i % HostGroup.Size, "probe-and-wait");
            locks.Add(await hosts.CallAsync(i % HostGroup.Size, "lock"));
        }

        Console.WriteLine($"| from enqueue to start, idle | {(await hosts.CallAllAsync("latency")).Median():0.0} ms |");
        Console.WriteLine($"| acquire and release a free lock | {locks.Median():0.0} ms |");
    }

    private async Task FillAsync(int waiting)
    {
        await hosts.CallAsync(0, "pause", 1);
        var time = Stopwatch.StartNew();
        await hosts.CallAsync(0, "fill", waiting);
        Console.WriteLine($"| enqueue {waiting:N0} jobs of a paused queue | {time.Elapsed.TotalSeconds:0.0} s |");
        await PrintMemoryAsync("with these requests");
    }

    private async Task PrintMemoryAsync(string state)
    {
        Console.WriteLine($"| memory of a host {state} | {(await hosts.CallAllAsync("memory")).Median():0} MiB |");
        Console.WriteLine(
            $"| pauses of the garbage collector until now, on the worst host | {(await hosts.CallAllAsync("pauses")).Max():0.0} s |"
        );
        Console.WriteLine($"| hosts that have lost a lease until now | {(await hosts.CallAllAsync("lost")).Sum()} |");
    }
}
