// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Load.Scale;

/// <summary>Measures the overhead that a node adds to a small web application: startup time, memory and idle CPU time.</summary>
/// <param name="application">The SmallHost executable.</param>
/// <param name="precompiled">The same executable, published with ReadyToRun.</param>
/// <param name="orleans">The Peers executable.</param>
internal sealed class HostComparison(string application, string precompiled, string orleans)
{
    private const string ThreeHosts = "idle, each of three hosts: % of a CPU";
    private const string Secret = "3f9c1b7e5a8d42c6b0e7f1a9d4c8b2e6";

    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(30);

    private readonly Comparison _comparison = new();
    private readonly List<ServerProcess> _running = [];

    public async Task RunAsync()
    {
        for (int run = 0; run < Comparison.Runs; run++)
        {
            try
            {
                await MeasureOnceAsync();
            }
            finally
            {
                _running.ForEach(static server => server.Dispose());
                _running.Clear();
            }
        }

        _comparison.Print();
    }

    private async Task MeasureOnceAsync()
    {
        string state = ServerProcess.CreateFolder("node");
        string precompiledState = ServerProcess.CreateFolder("precompiled-node");
        (string Name, string Path, string Folder, string[] Arguments)[] programs =
        [
            ("Swarm", application, state, [$"--Swarm:StateDirectory={state}/state"]),
            ("ReadyToRun", precompiled, precompiledState, [$"--Swarm:StateDirectory={precompiledState}/state"]),
            ("empty", application, ServerProcess.CreateFolder("empty"), []),
            ("Orleans", orleans, ServerProcess.CreateFolder("orleans"), ["small-orleans", Loopback.FindAddress()]),
        ];

        // Start the programs one at a time. Once idle, they do not interfere with each other.
        var idle = new List<(string Work, string Name, Process[] Processes)>();
        var memory = new List<Task>();
        foreach ((string name, string path, string folder, string[] arguments) in programs)
        {
            (Process process, double seconds) = await StartAsync(path, folder, arguments);
            _comparison.Add("start until the work runs, s", name, seconds);
            memory.Add(MeasureMemoryAsync(name, process));
            idle.Add(("idle: % of a CPU", name, [process]));
        }

        idle.Add((ThreeHosts, "Swarm", await StartPeersAsync()));
        await Task.WhenAll([.. memory, Task.Delay(Settling)]);
        double[] shares = await Task.WhenAll(idle.Select(static group => MeasureCpuAsync(group.Processes)));
        foreach (((string work, string name, _), double share) in idle.Zip(shares))
        {
            _comparison.Add(work, name, share);
        }

        foreach (((string name, string path, string folder, string[] arguments), var group) in programs.Zip(idle))
        {
            group.Processes[0].Kill();
            await group.Processes[0].WaitForExitAsync();
            File.Delete(Path.Combine(folder, "log"));
            _comparison.Add("start after kill -9, s", name, (await StartAsync(path, folder, arguments)).Seconds);
        }
    }

    private static async Task<double> MeasureCpuAsync(Process[] processes)
    {
        double before = processes.Average(static process => process.TotalProcessorTime.TotalSeconds);
        await Task.Delay(IdleTime);
        return 100 * (processes.Average(static process => process.TotalProcessorTime.TotalSeconds) - before) / IdleTime.TotalSeconds;
    }

    private async Task MeasureMemoryAsync(string name, Process process)
    {
        await Task.Delay(Settling);
        process.Refresh();
        _comparison.Add("memory after 20 s, MiB", name, process.WorkingSet64 / 1048576.0);
    }

    // The program prints one line each for its web server, its replicated work and its leader-only work.
    private async Task<(Process Process, double Seconds)> StartAsync(string program, string folder, string[] arguments)
    {
        var time = Stopwatch.StartNew();
        ServerProcess server = Launch(program, folder, [.. arguments, "--urls=http://127.0.0.1:0"]);
        await server.WaitForLinesAsync("runs: ", 3);
        double seconds = time.Elapsed.TotalSeconds;

        // Let background JIT compilation subside.
        await Task.Delay(TimeSpan.FromSeconds(1));
        return (server.Process, seconds);
    }

    private async Task<Process[]> StartPeersAsync()
    {
        string[] peers = Loopback.FindAddresses(3);
        var hosts = new List<ServerProcess>();
        foreach (string peer in peers)
        {
            string name = $"peer-{hosts.Count}";
            string folder = ServerProcess.CreateFolder(name);
            string[] settings =
            [
                $"StateDirectory={folder}/state",
                $"Hostname={name}",
                $"Addresses:Listen={peer}",
                $"Peers={string.Join(',', peers)}",
                $"Secret={Secret}",
            ];
            hosts.Add(
                Launch(application, folder, [.. settings.Select(static setting => $"--Swarm:{setting}"), "--urls=http://127.0.0.1:0"])
            );
        }

        await Task.WhenAll(hosts.Select(static host => host.WaitForLinesAsync("runs: web", 1)));
        return [.. hosts.Select(static host => host.Process)];
    }

    private ServerProcess Launch(string program, string folder, string[] arguments)
    {
        _running.Add(new ServerProcess(program, folder, arguments));
        return _running[^1];
    }
}
