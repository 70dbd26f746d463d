// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Load.ClaimLoad;

/// <summary>Measures jobs, keys and locks on three processes, with disks and TLS.</summary>
internal sealed partial class ClaimScenario(List<Process> hosts)
{
    public const int RequestsOfCaller = 500;

    private const int Callers = 64;
    private const int Probes = 600;

    // The first rounds let the JIT compiler optimize the code.
    private const int WarmUpRounds = 2;
    private const int Rounds = 3;

    public static Task<int> RunAsync(string[] args)
    {
        int keys = args.Length > 0 ? int.Parse(args[0], null) : 10_000;
        int waiting = args.Length > 1 ? int.Parse(args[1], null) : 0;
        return RunOnHostsAsync(scenario => scenario.MeasureAsync(keys, waiting));
    }

    private static async Task<int> RunOnHostsAsync(Func<ClaimScenario, Task> measure)
    {
        string parent = Environment.GetEnvironmentVariable("SWARM_BENCH_DIR") ?? Path.GetTempPath();
        string directory = Path.Combine(parent, $"claims-{Environment.ProcessId}");
        string[] peers = [FindAddress(), FindAddress(), FindAddress()];
        List<Process> hosts = [.. peers.Select((address, i) => Start(Path.Combine(directory, $"host-{i}"), address, peers))];
        try
        {
            await measure(new ClaimScenario(hosts));
            return 0;
        }
        finally
        {
            hosts.ForEach(Kill);
            Directory.Delete(directory, recursive: true);
        }
    }

    private static string FindAddress()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return $"{listener.LocalEndpoint}";
    }

    private static Process Start(string directory, string address, string[] peers) =>
        Process.Start(
            new ProcessStartInfo(Environment.ProcessPath!, ["claims-host", directory, address, string.Join(',', peers)])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            }
        )!;

    private static void Kill(Process host)
    {
        host.Kill();
        host.WaitForExit();
        host.Dispose();
    }

    private static async Task<double> CallAsync(Process host, string command, int count = 0)
    {
        await host.StandardInput.WriteLineAsync($"{command} {count}");
        return double.Parse(await host.StandardOutput.ReadLineAsync() ?? throw new IOException("a host has ended"), null);
    }

    private async Task MeasureAsync(int keys, int waiting)
    {
        await WaitAsync("manager", hosts.Count);
        await CallAllAsync("hold");
        Console.WriteLine("| work | result |\n|---|---|");

        var time = Stopwatch.StartNew();
        await CallAsync(hosts[0], "keys", keys);
        await WaitAsync("running", keys);
        Console.WriteLine($"| {keys:N0} keys in new processes, until all run | {time.Elapsed.TotalSeconds:0.0} s |");
        await PrintMemoryAsync("with a third of these keys");
        await (waiting == 0 ? MeasureCallsAsync() : FillAsync(waiting));

        // The longest wait includes an election. With a full queue, the new leader must also read it.
        Process killed = hosts[Array.IndexOf(await CallAllAsync("leader"), 1)];
        string[] arguments = [.. killed.StartInfo.ArgumentList];
        hosts.Remove(killed);
        time.Restart();
        Kill(killed);
        await WaitAsync("running", keys);
        Console.WriteLine($"| after kill -9 of the leader, until all keys run again | {time.Elapsed.TotalSeconds:0.0} s |");
        if (waiting > 0)
        {
            time.Restart();
            Directory.Delete(arguments[1], recursive: true);
            hosts.Add(Start(arguments[1], arguments[2], arguments[3].Split(',')));
            await WaitAsync("resources", hosts.Count * (waiting + keys));
            Console.WriteLine($"| until a new manager has all waiting jobs | {time.Elapsed.TotalSeconds:0.0} s |");
        }

        Console.WriteLine($"| other hosts that have lost a lease | {(await CallAllAsync("lost")).Sum()} |");
        if (waiting > 0)
        {
            double[] heaps = await CallAllAsync("heap");
            Console.WriteLine($"| live heap of the smallest and the largest host | {heaps.Min():0} MiB; {heaps.Max():0} MiB |");
            time.Restart();
            await CallAsync(hosts[0], "pause", 0);
            await WaitAsync("handled", waiting);
            Console.WriteLine($"| until the hosts have run the waiting jobs | {time.Elapsed.TotalSeconds:0.0} s |");
        }
    }

    private async Task MeasureCallsAsync()
    {
        var rates = new List<double>();
        for (int round = 1; round <= WarmUpRounds + Rounds; round++)
        {
            var time = Stopwatch.StartNew();
            await EnqueueAsync(Callers);
            await WaitAsync("handled", round * Callers * RequestsOfCaller);
            rates.Add(Callers * RequestsOfCaller / time.Elapsed.TotalSeconds);
        }

        string all = string.Join("; ", rates.Select(static rate => $"{rate:N0}"));
        Console.WriteLine(
            $"| empty jobs per second, {Callers} callers | {ClaimHost.Median(rates[WarmUpRounds..]):N0} (all rounds: {all}) |"
        );
        var locks = new List<double>();
        for (int i = 0; i < Probes; i++)
        {
            await CallAsync(hosts[i % hosts.Count], "probe");
            locks.Add(await CallAsync(hosts[i % hosts.Count], "lock"));
        }

        Console.WriteLine($"| from enqueue to start, idle | {ClaimHost.Median(await CallAllAsync("latency")):0.0} ms |");
        Console.WriteLine($"| acquire and release a free lock | {ClaimHost.Median(locks):0.0} ms |");
    }

    private async Task FillAsync(int waiting)
    {
        await CallAsync(hosts[0], "pause", 1);
        var time = Stopwatch.StartNew();
        await CallAsync(hosts[0], "fill", waiting);
        Console.WriteLine($"| enqueue {waiting:N0} jobs of a paused queue | {time.Elapsed.TotalSeconds:0.0} s |");
        await PrintMemoryAsync("with these requests");
    }

    private async Task PrintMemoryAsync(string state)
    {
        Console.WriteLine($"| memory of a host {state} | {ClaimHost.Median(await CallAllAsync("memory")):0} MiB |");
        Console.WriteLine(
            $"| pauses of the garbage collector until now, on the worst host | {(await CallAllAsync("pauses")).Max():0.0} s |"
        );
        Console.WriteLine($"| hosts that have lost a lease until now | {(await CallAllAsync("lost")).Sum()} |");
    }

    private Task<double[]> EnqueueAsync(int callers) =>
        Task.WhenAll(hosts.Select((host, i) => CallAsync(host, "enqueue", (callers + i) / hosts.Count)));

    private Task<double[]> CallAllAsync(string command) => Task.WhenAll(hosts.Select(host => CallAsync(host, command)));

    private async Task WaitAsync(string counter, int sum)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(15));
        while ((await CallAllAsync(counter)).Sum() < sum)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(50), timeout.Token);
        }
    }
}
