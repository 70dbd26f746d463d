// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Swarm.Managers.Tests;
using Swarm.Overload.Host;

namespace Swarm.EndToEnd.Tests.Overload;

/// <summary>Runs <c>Swarm.Overload.Host</c> processes under a steady load, and injects faults. Three of the hosts are managers.</summary>
internal sealed class LabCluster : IAsyncDisposable
{
    private const int Managers = 3;

    private const int EndlessRequests = 6;
    private const int NoHost = -1;

    // A starved pool injects up to six threads per second. This many requests tie up all new threads for over a minute.
    private const int BlockedRequests = 600;

    private readonly DirectoryInfo _home = Directory.CreateTempSubdirectory("overload-");
    private readonly string _secret = RandomNumberGenerator.GetHexString(64);
    private readonly HttpClient _http;
    private readonly int[] _webPorts;
    private readonly int[] _peerPorts;
    private readonly SortedDictionary<int, NodeProcess> _running = [];
    private readonly List<IDisposable> _faults = [];
    private readonly List<Finding> _findings = [];
    private readonly History _history = new();
    private readonly EventReader _reader;
    private Knobs _knobs = new();
    private MachineNetwork? _network;

    // Work that has crashed its hosts, and may therefore stay quarantined.
    private string? _poison;

    public LabCluster(int hosts = Managers)
    {
        Hosts = [.. Enumerable.Range(0, hosts)];
        _webPorts = [.. Hosts.Select(static _ => TestPorts.Take())];
        _peerPorts = [.. Hosts.Select(static _ => TestPorts.Take())];
        _http = new(new SocketsHttpHandler { UseProxy = false, ConnectCallback = ConnectAsync }) { Timeout = TestLimits.Hang };
        _reader = new EventReader([.. Hosts.Append(NoHost).Select(EventFile)]);
    }

    public int Keys { get; init; } = 1000;

    /// <summary>Gets the GC heap limit of each host, or 0 for no limit.</summary>
    public long HeapBytes { get; init; }

    /// <summary>Gets whether <see cref="DelayDisks"/> is enabled. Requires gcc.</summary>
    public bool CanDelayDisks { get; init; }

    /// <summary>Gets whether each host runs in its own namespace of <see cref="Network"/>, with no route out. Requires root.</summary>
    public bool HasNetwork { get; init; }

    /// <summary>Gets the round-trip time of <see cref="Network"/>.</summary>
    public int RoundTripMilliseconds { get; init; }

    /// <summary>Gets whether a host loses its state when it exits.</summary>
    public bool IsEphemeral { get; init; }

    public MachineNetwork Network =>
        _network ?? throw new InvalidOperationException($"Set {nameof(HasNetwork)} and start the cluster first.");

    public IReadOnlyList<int> Hosts { get; }

    public int Leader => Read().Leader;

    public int Follower => Hosts.First(host => host != Leader);

    public IEnumerable<int> Workers => Hosts.Where(host => LastNumber(Read(), EventKind.Role, host) != 1);

    private string SlowDiskLibrary => PathOf("slowdisk.so");

    /// <summary>Waits while a fault persists. The hosts use real clocks, so virtual time can't shorten the wait.</summary>
    public static Task LastAsync(int seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), TimeProvider.System);

    /// <summary>Starts all hosts, and waits until all work is running. Everything after that counts as part of the fault.</summary>
    public async Task StartAsync()
    {
        if (CanDelayDisks)
        {
            string source = Path.Combine(Tool.Root, "tests", "Swarm.EndToEnd.Tests", "Overload", "slowdisk.c");
            (await Tool.RunProgramAsync("gcc", null, "-shared", "-fPIC", "-O2", "-o", SlowDiskLibrary, source)).Succeeded();
        }

        if (HasNetwork)
        {
            _network = await MachineNetwork.CreateAsync(Hosts.Count);
        }

        if (RoundTripMilliseconds > 0)
        {
            await Network.AddLatencyAsync(RoundTripMilliseconds, _home.FullName);
        }

        await SetAsync(static knobs => knobs);
        await StartHostsAsync(Hosts);
        await UntilAsync("all hosts know all managers", history =>
            Hosts.All(host => LastNumber(history, EventKind.Managers, host) == Math.Min(Managers, Hosts.Count))
        );
        await PostAsync($"/keys?count={Keys}");
        await PostAsync($"/endless?count={EndlessRequests}");
        await SetAsync(static knobs => knobs with { IsProducing = true });
        await UntilAllWorkRunsAsync();
        Record(EventKind.Fault);
    }

    /// <summary>Starts hosts with their existing disks, and waits until they are ready.</summary>
    public async Task StartHostsAsync(params IReadOnlyList<int> hosts)
    {
        foreach (int host in hosts)
        {
            Launch(host);
        }

        foreach (int host in hosts)
        {
            await Eventually.TrueAsync($"host {host} is ready", () => IsReadyAsync(host), DescribeAsync);
        }
    }

    /// <summary>Changes the knobs on all hosts, and waits until they take effect.</summary>
    public Task SetAsync(Func<Knobs, Knobs> change)
    {
        WriteKnobs(change(_knobs));
        return UntilAsync("all hosts use the knobs", history =>
            _running.Keys.All(host => LastNumber(history, EventKind.Knobs, host) == _knobs.Version)
        );
    }

    public async Task<string> PostAsync(string path)
    {
        using HttpResponseMessage response = await _http.PostAsync(UrlOf(_running.Keys.First(), path), content: null);
        Assert.True(response.IsSuccessStatusCode, $"{path} failed with {response.StatusCode}.\n{Describe()}");
        return await response.Content.ReadAsStringAsync();
    }

    /// <summary>Sends many HTTP requests that block their threads until <see cref="ReleasePoolsAsync"/>.</summary>
    public async Task BlockPoolsAsync(BlockMode mode, params IReadOnlyList<int> hosts)
    {
        // A blocked host can't accept connections, so open them all first.
        var sockets = new List<Socket>();
        foreach (int host in Enumerable.Repeat(hosts, BlockedRequests).SelectMany(static all => all))
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            _faults.Add(socket);
            sockets.Add(socket);
            await socket.ConnectAsync(IPAddress.Loopback, _webPorts[host]);
        }

        byte[] request = Encoding.ASCII.GetBytes($"GET /block?mode={mode} HTTP/1.1\r\nHost: lab\r\n\r\n");
        foreach (Socket socket in sockets)
        {
            await socket.SendAsync(request);
        }
    }

    /// <summary>
    /// Waits until a work item has been queued this long in each host's thread pool, which proves that the pools are blocked.
    /// </summary>
    public Task UntilPoolsWereBlockedAsync(int seconds, params IReadOnlyList<int> hosts) =>
        UntilAsync($"the pools are blocked for {seconds} s", history =>
            hosts.All(host => history.SinceFault(EventKind.PoolBlocked).Any(e => e.Host == host && e.Number >= seconds))
        );

    public Task ReleasePoolsAsync() => SetAsync(static knobs => knobs with { AreRequestsReleased = true });

    /// <summary>Sets how long each <c>fsync</c> takes, including calls that are already waiting.</summary>
    public void DelayDisks(int milliseconds, params IReadOnlyList<int> hosts)
    {
        foreach (int host in hosts)
        {
            ReplaceFile(PathOf($"delay-{host}"), $"{milliseconds}");
        }
    }

    /// <summary>Limits each host's CPU time for the rest of the test. Requires root.</summary>
    public void LimitCpus(double cpus)
    {
        foreach (NodeProcess process in _running.Values)
        {
            var limit = new CpuLimit(process.Pid);
            _faults.Add(limit);
            limit.Set(cpus);
        }
    }

    public async Task PauseAsync(int seconds, params IReadOnlyList<int> hosts)
    {
        foreach (int host in hosts)
        {
            Record(EventKind.Pause, host);
            _running[host].Pause();
        }

        await LastAsync(seconds);
        foreach (int host in hosts)
        {
            _running[host].Resume();
            Record(EventKind.Resume, host);
        }
    }

    /// <summary>Makes a resource crash every host that runs it for a while, and restarts those hosts as a supervisor would.</summary>
    /// <returns>The number of crashes.</returns>
    public async Task<int> PoisonAsync(string resource, int seconds, int restartSeconds)
    {
        _poison = resource;
        WriteKnobs(_knobs with { Poison = resource });
        var restarts = new Queue<(int Host, int Second)>();
        int crashes = 0;
        for (int second = 0; second <= seconds || restarts.Count > 0; second++)
        {
            if (second == seconds)
            {
                WriteKnobs(_knobs with { Poison = null });
            }

            await LastAsync(seconds: 1);
            foreach (int host in _running.Keys.Where(host => !_running[host].IsRunning).ToList())
            {
                crashes++;
                await RemoveAsync(host);
                restarts.Enqueue((host, second + restartSeconds));
            }

            while (restarts.Count > 0 && restarts.Peek().Second <= second)
            {
                Launch(restarts.Dequeue().Host);
            }
        }

        return crashes;
    }

    /// <summary>Sends SIGKILL.</summary>
    public async Task KillAsync(int host)
    {
        await _running[host].KillAsync();
        await RemoveAsync(host);
    }

    /// <summary>Sends SIGTERM, and waits for the process to exit.</summary>
    public async Task StopAsync(int host)
    {
        await _running[host].StopAsync();
        await RemoveAsync(host);
    }

    public int PeerPortOf(int host) => _peerPorts[host];

    public string PeerAddressOf(int host) => $"{(HasNetwork ? MachineNetwork.Address(host) : "127.0.0.1")}:{_peerPorts[host]}";

    public string PathOf(string name) => Path.Combine(_home.FullName, name);

    public Task UntilAsync(string what, Func<History, bool> condition) =>
        Eventually.TrueAsync(what, () => Task.FromResult(condition(Read())), DescribeAsync);

    public Task UntilAllWorkRunsAsync()
    {
        double start = LabEvent.Now;
        return UntilAsync("all work runs", history =>
            Count(history, "key") == Keys
            && history.Running("endless").Count == EndlessRequests
            && Count(history, "leader") == 1
            && history.Running("kept").Count == 1
            && history.Holds.Any(hold => hold.Kind == "turn" && hold.Start > start)
            && Hosts.All(host => history.CompletedRequests(start).Any(e => e.Host == host))
        );
    }

    /// <summary>Checks a rule now. <see cref="FinishAsync"/> reports the findings.</summary>
    public void Check(Func<History, IEnumerable<Finding>> rule) => _findings.AddRange(rule(Read()));

    /// <summary>Checks a rule now, and fails the test if there are findings.</summary>
    public void AssertNone(Func<History, IEnumerable<Finding>> rule)
    {
        Check(rule);
        Assert.True(_findings.Count == 0, Describe());
    }

    /// <summary>
    /// Waits until all work is running again and the queue is empty, then checks the safety rules and the test's own rules.
    /// </summary>
    public async Task FinishAsync(params Func<History, IEnumerable<Finding>>[] rules)
    {
        Record(EventKind.Healed);

        // Some effects only appear after the fault is over.
        await LastAsync(seconds: 3);
        await UntilAllWorkRunsAsync();
        await SetAsync(static knobs => knobs with { IsProducing = false });
        await UntilAsync("all acknowledged requests have succeeded", static history => !Checker.LostRequests(history).Any());

        // Don't read again: that could pick up a new request that hasn't had time to complete.
        _findings.AddRange(rules.SelectMany(rule => rule(_history)));
        Assert.True(_findings.Count == 0 && !Checker.Safety(_history).Any(), Describe());
    }

    public async ValueTask DisposeAsync()
    {
        foreach (int host in _running.Keys.ToList())
        {
            await KillAsync(host);
        }

        if (_network is not null)
        {
            await _network.DisposeAsync();
        }

        _faults.ForEach(static fault => fault.Dispose());
        _http.Dispose();
        _home.Delete(recursive: true);
    }

    private static long? LastNumber(History history, EventKind kind, int host) =>
        history.Of(kind).LastOrDefault(e => e.Host == host)?.Number;

    // A host must never read a partially written file.
    private static void ReplaceFile(string path, string text)
    {
        File.WriteAllText($"{path}.new", text);
        File.Move($"{path}.new", path, overwrite: true);
    }

    private int Count(History history, string kind)
    {
        HashSet<string> running = history.Running(kind);
        if (_poison?.StartsWith(kind, StringComparison.Ordinal) == true)
        {
            running.Add(_poison);
        }

        return running.Count;
    }

    private void Launch(int host)
    {
        string program = Tool.Path("Swarm.Overload.Host");
        string[] command = HasNetwork ? ["nsenter", .. Network.On(host), program] : [program];
        File.Delete(UnixSocketOf(_webPorts[host]));
        _running.Add(host, NodeProcess.StartProgram(command[0], EnvironmentOf(host), command[1..]));
    }

    private void WriteKnobs(Knobs knobs)
    {
        _knobs = knobs with { Version = _knobs.Version + 1 };
        ReplaceFile(PathOf("knobs.json"), JsonSerializer.Serialize(_knobs));
    }

    // Unix sockets work across network namespaces, whatever the fault.
    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken token)
    {
        int port = context.DnsEndPoint.Port;
        EndPoint target = HasNetwork ? new UnixDomainSocketEndPoint(UnixSocketOf(port)) : new IPEndPoint(IPAddress.Loopback, port);
        var socket = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(target, token);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private History Read()
    {
        ThrowIfCrashed();
        _history.Add(_reader.ReadNew());
        return _history;
    }

    private void ThrowIfCrashed()
    {
        foreach ((int host, NodeProcess process) in _running)
        {
            if (!process.IsRunning)
            {
                Assert.Fail($"Host {host} ended with the exit code {process.ExitCode}. See {EventFile(host)}.\n{process.Output}");
            }
        }
    }

    private Task<string> DescribeAsync() => Task.FromResult(Describe());

    private string Describe()
    {
        string[] kinds = ["key", "endless", "leader", "kept"];
        return Checker.Report([.. Checker.Safety(_history), .. _findings])
            + $"Running: {string.Join(", ", kinds.Select(kind => $"{_history.Running(kind).Count} {kind}"))}.\n"
            + $"Since the fault: {Checker.LostLeases(_history).Count()} lost leases, {Checker.Elections(_history).Count()} elections.\n"
            + $"The fault began at {_history.FaultTime:F1} s. All events: sort -n {TestLogFiles.PathOf($"{_home.Name}-*")}";
    }

    private async Task<bool> IsReadyAsync(int host)
    {
        Read();
        try
        {
            using HttpResponseMessage response = await _http.GetAsync(UrlOf(host, "/health/ready"));
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private async Task RemoveAsync(int host)
    {
        Record(EventKind.Exit, host);
        await _running[host].DisposeAsync();
        _running.Remove(host);
        if (IsEphemeral && Directory.Exists(PathOf($"state-{host}")))
        {
            Directory.Delete(PathOf($"state-{host}"), recursive: true);
        }
    }

    private Dictionary<string, string> EnvironmentOf(int host)
    {
        var environment = new Dictionary<string, string>
        {
            // The size of the thread pool must not depend on the machine.
            ["DOTNET_PROCESSOR_COUNT"] = "2",
            ["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}",
            ["ASPNETCORE_URLS"] = HasNetwork ? $"http://unix:{UnixSocketOf(_webPorts[host])}" : $"http://127.0.0.1:{_webPorts[host]}",
            ["ASPNETCORE_CONTENTROOT"] = Directory.CreateDirectory(PathOf("content")).FullName,
            ["Swarm__Addresses__Listen"] = PeerAddressOf(host),
            ["Swarm__Hostname"] = $"host-{host}",
            ["Swarm__StateDirectory"] = PathOf($"state-{host}"),
            ["Swarm__Storage__IsEphemeral"] = $"{IsEphemeral}",
            ["Lab__Host"] = $"{host}",
            ["Lab__Events"] = EventFile(host),
            ["Lab__Knobs"] = PathOf("knobs.json"),
        };
        if (Hosts.Count > 1)
        {
            environment["Swarm__Peers"] = string.Join(',', Hosts.Select(PeerAddressOf));
            environment["Swarm__Secret"] = _secret;
            environment["Swarm__Cluster__Managers"] = $"{Managers}";
        }

        if (CanDelayDisks)
        {
            environment["LD_PRELOAD"] = SlowDiskLibrary;
            environment["Lab__SlowDiskLibrary"] = SlowDiskLibrary;
            environment["SLOW_DISK_FILE"] = PathOf($"delay-{host}");
        }

        return environment;
    }

    private void Record(EventKind kind, int host = NoHost) =>
        File.AppendAllText(EventFile(NoHost), new LabEvent(LabEvent.Now, host, kind).ToLine());

    private string EventFile(int host) => TestLogFiles.PathOf(host == NoHost ? $"{_home.Name}-test" : $"{_home.Name}-host-{host}");

    private string UnixSocketOf(int port) => PathOf($"web-{port}");

    private Uri UrlOf(int host, string path) => new($"http://127.0.0.1:{_webPorts[host]}{path}");
}
