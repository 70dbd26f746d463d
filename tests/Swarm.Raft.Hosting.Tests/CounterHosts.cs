// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Swarm.Raft.Hosting.Tests;

/// <summary>Runs several in-process hosts that form one group, each with a <see cref="Counter"/>.</summary>
internal sealed class CounterHosts : IAsyncDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("raft-hosts-").FullName;
    private readonly Dictionary<ulong, string> _addresses = [];
    private readonly Dictionary<ulong, IHost> _hosts = [];

    public RaftGroup this[ulong id] => _hosts[id].Services.GetRequiredService<RaftGroup>();

    public IReadOnlyCollection<ulong> Running => _hosts.Keys;

    public string AddressOf(ulong id)
    {
        if (!_addresses.TryGetValue(id, out string? address))
        {
            _addresses.Add(id, address = $"127.0.0.1:{TestPorts.Take()}");
        }

        return address;
    }

    /// <summary>Gets or sets how long calls wait for a leader. Applies to hosts started afterward.</summary>
    public TimeSpan RequestTimeout { get; set; } = TestLimits.Hang;

    public string? ForceNewGroup { get; set; }

    /// <summary>Gets or sets the lowest level that <see cref="Problems"/> records. Applies to hosts started afterward.</summary>
    public LogLevel Level { get; set; } = LogLevel.Warning;

    /// <summary>Gets the messages logged by all members.</summary>
    public ConcurrentQueue<string> Problems { get; } = new();

    /// <summary>Deletes the directory of a stopped member.</summary>
    public void LoseDirectory(ulong id) => Directory.Delete(Path.Combine(_home, $"{id}"), recursive: true);

    /// <summary>Writes eight bytes after a stopped member's last record, and returns the file's path.</summary>
    public string CorruptLogTail(ulong id)
    {
        string path = Directory.GetFiles(Path.Combine(_home, $"{id}"), "*.log").Max()!;
        byte[] content = File.ReadAllBytes(path);
        int end = (content.AsSpan().LastIndexOfAnyExcept((byte)0) + 8) / 8 * 8;
        content.AsSpan(end, 8).Fill(1);
        File.WriteAllBytes(path, content);
        return path;
    }

    /// <summary>Truncates a stopped member's last file that matches the pattern, or deletes it if no length is given.</summary>
    public void Shorten(ulong id, string pattern, int? length)
    {
        string path = Directory.GetFiles(Path.Combine(_home, $"{id}"), pattern).Max()!;
        byte[] content = File.ReadAllBytes(path);
        File.Delete(path);
        if (length is { } kept)
        {
            File.WriteAllBytes(path, content[..kept]);
        }
    }

    /// <summary>Moves a stopped member to a new address.</summary>
    public void Move(ulong id) => _addresses.Remove(id);

    public void MoveTo(ulong id, string address) => _addresses[id] = address;

    /// <summary>Swaps the addresses of two stopped members.</summary>
    public void Swap(ulong first, ulong second)
    {
        string address = AddressOf(first);
        MoveTo(first, AddressOf(second));
        MoveTo(second, address);
    }

    public static async Task<CounterHosts> StartAsync(params ulong[] members)
    {
        var hosts = new CounterHosts();
        foreach (ulong id in members)
        {
            hosts.AddressOf(id);
        }

        foreach (ulong id in members)
        {
            await hosts.StartAsync(id, members);
        }

        return hosts;
    }

    /// <summary>Starts or restarts a host. Without a list of members, it joins the group.</summary>
    public async Task StartAsync(ulong id, params ulong[] members)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(new ProblemLog(Problems, Level));
        builder
            .Services.AddRaftGroup("counter", o =>
            {
                o.Id = id;
                o.Directory = Path.Combine(_home, $"{id}");
                o.Join = members.Length == 0;
                o.Members = (members.Length == 0 ? [id] : members).ToDictionary(m => m, AddressOf);
                o.Tls.AllowUnauthenticated = true;
                o.RequestTimeout = RequestTimeout;
                o.ForceNewGroup = ForceNewGroup;
                o.Node.SnapshotEntries = 20;
                o.Node.KeepEntries = 2;
            })
            .AddStateMachine<Counter>();
        IHost host = builder.Build();
        await host.StartAsync();
        _hosts.Add(id, host);
    }

    public async Task StopAsync(ulong id)
    {
        await _hosts[id].StopAsync();
        Kill(id);
    }

    /// <summary>Kills a host without a graceful shutdown.</summary>
    public void Kill(ulong id)
    {
        _hosts.Remove(id, out IHost? host);
        host!.Dispose();
    }

    /// <summary>Adds to the number and returns the sum.</summary>
    public async Task<long> AddAsync(ulong id, long number) =>
        BitConverter.ToInt64(await this[id].ProposeAsync(BitConverter.GetBytes(number)).WaitAsync(TestLimits.Hang));

    public Task<long> ReadAsync(ulong id) => this[id].ReadAsync((Counter counter) => counter.Value).WaitAsync(TestLimits.Hang);

    /// <summary>Returns the leader as seen by one member.</summary>
    public async Task<ulong> GetLeaderAsync(ulong by)
    {
        ulong leader = 0;
        while (!_hosts.ContainsKey(leader))
        {
            await this[by].ReadBarrierAsync().WaitAsync(TestLimits.Hang);
            leader = this[by].Leader;
        }

        return leader;
    }

    private sealed class ProblemLog(ConcurrentQueue<string> problems, LogLevel lowest) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public void Dispose() { }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= lowest;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (IsEnabled(logLevel))
            {
                problems.Enqueue(formatter(state, exception));
            }
        }
    }

    public ValueTask DisposeAsync()
    {
        foreach (ulong id in _hosts.Keys.ToArray())
        {
            Kill(id);
        }

        Directory.Delete(_home, recursive: true);
        return ValueTask.CompletedTask;
    }
}
