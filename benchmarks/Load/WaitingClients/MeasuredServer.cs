// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Swarm.Tests.Engines;

namespace Load.WaitingClients;

/// <summary>A Docker API server under test, with its CPU time and response times.</summary>
internal sealed class MeasuredServer : IAsyncDisposable
{
    // No node has this label, so all tasks stay pending and no containers run.
    private const string Spec = """
        {"Name":"NAME","TaskTemplate":{"ContainerSpec":{"Image":"swarm-test:latest"},"Placement":{"Constraints":["node.labels.none==yes"]}},
        "Mode":{"Replicated":{"Replicas":1}}}
        """;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    private readonly string _name;
    private readonly string _socket;
    private readonly Process _process;
    private readonly string? _directory;
    private readonly List<string> _services = [];
    private readonly List<double> _times = [];
    private double _seconds;
    private double _processorSeconds;

    private MeasuredServer(string name, string socket, Process process, string? directory)
    {
        _name = name;
        _socket = socket;
        _process = process;
        _directory = directory;
    }

    /// <summary>Starts swarmd in an engine's network.</summary>
    public static MeasuredServer StartSwarmd(string program, PrivateEngine engine)
    {
        string directory = Directory.CreateTempSubdirectory("swarm-bench.").FullName;
        string socket = Path.Combine(directory, "docker.sock");
        string[] command = engine.CommandInNetwork(
            program,
            "--idle",
            "--docker-api",
            "unix://" + socket,
            "--engine-addr",
            engine.Endpoint.OriginalString,
            "--log-level",
            "warn",
            "--state-dir",
            Path.Combine(directory, "node"),
            "--listen-control-api",
            Path.Combine(directory, "control.sock")
        );
        return new MeasuredServer("swarmd", socket, Process.Start(command[0], command[1..]), directory);
    }

    /// <summary>Finds an engine's process.</summary>
    public static MeasuredServer Find(PrivateEngine engine)
    {
        Process process = Process
            .GetProcessesByName("dockerd")
            .Single(p => File.ReadAllText($"/proc/{p.Id}/cmdline").Contains(engine.Root + "/", StringComparison.Ordinal));
        return new MeasuredServer("Docker Engine", engine.Endpoint.LocalPath, process, directory: null);
    }

    /// <summary>Creates a cluster with services.</summary>
    public async Task CreateServicesAsync(int count)
    {
        using var client = new WaitingClient(_socket);
        await client.ConnectAsync(StartTimeout);
        await client.PostAsync("swarm/init", """{"ListenAddr":"127.0.0.1:2377","AdvertiseAddr":"127.0.0.1"}""");
        for (int i = 0; i < count; i++)
        {
            string name = string.Create(CultureInfo.InvariantCulture, $"waiting{i}");
            using JsonDocument created = JsonDocument.Parse(
                await client.PostAsync("services/create", Spec.Replace("NAME", name, StringComparison.Ordinal))
            );
            _services.Add(created.RootElement.GetProperty("ID").GetString()!);
        }
    }

    /// <summary>Runs clients that wait for different services, and measures their requests.</summary>
    public async Task MeasureAsync(int clients, TimeSpan duration)
    {
        WaitingClient[] waiting = [.. Enumerable.Range(0, clients).Select(_ => new WaitingClient(_socket))];
        double before = ReadProcessorSeconds();
        var watch = Stopwatch.StartNew();
        List<double>[] times = await Task.WhenAll(
            waiting.Select((client, i) => client.WaitAsync(_services[i % _services.Count], duration))
        );
        _seconds += watch.Elapsed.TotalSeconds;
        _processorSeconds += ReadProcessorSeconds() - before;
        _times.AddRange(times.SelectMany(static t => t));
        Array.ForEach(waiting, static client => client.Dispose());
    }

    /// <summary>Discards all measurements.</summary>
    public void Reset()
    {
        _times.Clear();
        _seconds = 0;
        _processorSeconds = 0;
    }

    /// <summary>Formats the results as a table row.</summary>
    public string Describe()
    {
        double[] sorted = [.. _times.Order()];
        return string.Create(
            CultureInfo.InvariantCulture,
            $"| {_name} | {sorted.Length / _seconds:0} | {At(0.5):0.0} ms | {At(0.99):0.0} ms | {sorted[^1]:0} ms "
                + $"| {_processorSeconds * 1000 / sorted.Length:0.00} ms |"
        );

        double At(double share) => sorted[(int)(share * (sorted.Length - 1))];
    }

    public async ValueTask DisposeAsync()
    {
        if (_directory is not null)
        {
            using Process term = Process.Start("kill", ["-TERM", _process.Id.ToString(CultureInfo.InvariantCulture)]);
            await term.WaitForExitAsync();
            await _process.WaitForExitAsync();
            Directory.Delete(_directory, recursive: true);
        }

        _process.Dispose();
    }

    private double ReadProcessorSeconds()
    {
        _process.Refresh();
        return _process.TotalProcessorTime.TotalSeconds;
    }
}
