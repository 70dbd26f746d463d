// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Managers.Tests;

/// <summary>
/// Clients that read and write, and record the responses. Each client sticks to one manager until a call fails, or switches at random. Some
/// clients update a label on a few configs, based on the version that they last read. Others read those configs, and one creates new
/// configs.
/// </summary>
internal sealed class ManagerLoad
{
    private const string Label = "value";
    private const int Objects = 6;
    private const int Writers = 4;
    private const int Readers = 4;

    private const int CallsOfAManager = 64;

    // The delay between a client's calls, which leaves CPU time for the managers.
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(40);

    // Shorter than in normal tools, so that a client quickly moves on from a paused manager.
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(4);

    private readonly ManagerProcesses _managers;
    private readonly string _name;
    private readonly ulong _seed;
    private readonly HistoryRecorder<VersionedInput, VersionedValue> _history = new();
    private readonly ConcurrentDictionary<string, string> _created = new(StringComparer.Ordinal);
    private readonly ConcurrentBag<string> _rejected = [];
    private readonly ConcurrentBag<string> _unexpectedErrors = [];
    private readonly Lock _gate = new();
    private readonly List<(long After, TaskCompletionSource<long> Done)> _waiting = [];
    private string[] _ids = [];
    private volatile bool _stops;
    private System.Threading.Tasks.Task[] _clients = [];
    private long _values;
    private long _acknowledged;
    private long _unknown;

    private ManagerLoad(ManagerProcesses managers, string name, ulong seed)
    {
        _managers = managers;
        _name = name;
        _seed = seed;
    }

    /// <summary>The number of acknowledged writes.</summary>
    public long Acknowledged => Interlocked.Read(ref _acknowledged);

    /// <summary>The number of writes with an unknown outcome.</summary>
    public long Unknown => Interlocked.Read(ref _unknown);

    /// <summary>The configs that are known to have been created, as ID → name.</summary>
    public IReadOnlyDictionary<string, string> Created => _created;

    /// <summary>The names of configs that were rejected. The cluster must not contain them.</summary>
    public IReadOnlyCollection<string> Rejected => _rejected;

    /// <summary>Errors that no fault explains.</summary>
    public IReadOnlyCollection<string> UnexpectedErrors => _unexpectedErrors;

    public static async Task<ManagerLoad> StartAsync(ManagerProcesses managers, string name, ulong seed)
    {
        var load = new ManagerLoad(managers, name, seed);
        for (int i = 0; i < Objects; i++)
        {
            Config config = await managers.CreateConfigAsync(i % managers.Count, load.Spec($"{name}-object-{i}", 0));
            load._ids = [.. load._ids, config.Id];

            // The checker assumes that every object always exists, so record its first version as the first update.
            load._history.Return(load._history.Call(0, new VersionedInput(config.Id, true)), ValueOf(config));
        }

        load._clients =
        [
            .. Enumerable.Range(1, Writers).Select(i => load.RepeatAsync(i, load.WriteAsync)),
            .. Enumerable.Range(1 + Writers, Readers).Select(i => load.RepeatAsync(i, load.ReadAsync)),
            load.RepeatAsync(1 + Writers + Readers, load.MakeAsync),
        ];
        return load;
    }

    /// <summary>Measures the time from a given moment until the first write that started after it is acknowledged.</summary>
    /// <param name="moment">A <see cref="Stopwatch"/> timestamp.</param>
    /// <exception cref="TimeoutException">No write succeeded within <see cref="TestLimits.Hang"/>.</exception>
    public async Task<TimeSpan> NextWriteAsync(long moment)
    {
        var done = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _waiting.Add((moment, done));
        }

        try
        {
            return Stopwatch.GetElapsedTime(moment, await done.Task.WaitAsync(TestLimits.Hang));
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"No write was acknowledged within {TestLimits.HangSeconds} s.\n{_managers.Logs()}");
        }
    }

    /// <summary>Waits until the given number of additional writes have been acknowledged.</summary>
    public async System.Threading.Tasks.Task WritesAsync(int count)
    {
        for (int i = 0; i < count; i++)
        {
            await NextWriteAsync(Stopwatch.GetTimestamp());
        }
    }

    /// <summary>Stops the clients, and checks that the history is linearizable and that a fault explains every error.</summary>
    /// <returns>A summary of the call counts.</returns>
    public async Task<string> StopAndCheckAsync()
    {
        IReadOnlyList<HistoryOperation<VersionedInput, VersionedValue>> history = await StopAsync();
        LinearizabilityResult result = LinearizabilityChecker.Check(
            new VersionedModel(),
            history,
            new LinearizabilityOptions { Time = TimeProvider.System, Budget = TestLimits.Hang }
        );
        Assert.True(result.Verdict == LinearizabilityVerdict.Linearizable, result.Report);
        Assert.Empty(UnexpectedErrors);
        return $"{history.Count} calls, {Acknowledged} writes acknowledged, {Unknown} unknown; {result.Verdict}, {result.StatesExplored} states";
    }

    /// <summary>
    /// Stops all managers and reads their disks directly, because a running manager could answer with the leader's state. All disks must
    /// have the same content, including every acknowledged write.
    /// </summary>
    public static async System.Threading.Tasks.Task AssertOnAllDisksAsync(ManagerProcesses managers, IReadOnlyList<ManagerLoad> loads)
    {
        ulong last = 0;
        for (int i = 0; i < 2; i++)
        {
            // The second write tells the other managers that the first one is committed.
            Config config = await managers.CreateConfigAsync(
                i,
                new()
                {
                    Annotations = new() { Name = $"end-{i}" },
                    Data = ByteString.CopyFromUtf8("end"),
                }
            );
            last = config.Meta.Version.Index;
        }

        await managers.WaitUntilAppliedAsync(last);
        string[] held = await managers.StopAndReadAsync("config");
        Assert.All(held, h => Assert.Equal(held[0], h));
        foreach (ManagerLoad load in loads)
        {
            Assert.DoesNotContain(load.Created, m => !held[0].Contains($"\"{m.Key}\"", StringComparison.Ordinal));
            Assert.DoesNotContain(load.Rejected, name => held[0].Contains($"\"{name}\"", StringComparison.Ordinal));
        }
    }

    // Finishes by reading every object through every manager, and returns the complete history.
    private async Task<IReadOnlyList<HistoryOperation<VersionedInput, VersionedValue>>> StopAsync()
    {
        _stops = true;
        await System.Threading.Tasks.Task.WhenAll(_clients);
        for (int manager = 0; manager < _managers.Count; manager++)
        {
            var last = new Client(0, manager, new SeededRandom(_seed));
            foreach (string id in _ids)
            {
                await _managers.WaitUntilAsync("the last value can be read", async () =>
                {
                    last.Manager = manager;
                    return await ReadAsync(last, id) is not null;
                });
            }
        }

        return _history.Snapshot();
    }

    private static VersionedValue ValueOf(Config config) =>
        new(config.Meta.Version.Index, long.Parse(config.Spec.Annotations.Labels[Label], CultureInfo.InvariantCulture));

    private ConfigSpec Spec(string name, long value) =>
        new()
        {
            Annotations = new Annotations { Name = name, Labels = { [Label] = value.ToString(CultureInfo.InvariantCulture) } },
            Data = ByteString.CopyFromUtf8(_name),
        };

    private async System.Threading.Tasks.Task RepeatAsync(int number, Func<Client, System.Threading.Tasks.Task> work)
    {
        var client = new Client(number, number % _managers.Count, new SeededRandom(_seed, (ulong)number));
        using var pace = new PeriodicTimer(Pace);
        while (!_stops)
        {
            await work(client);
            await pace.WaitForNextTickAsync();
            if (client.Random.Next(CallsOfAManager) == 0)
            {
                client.Manager = client.Random.Next(_managers.Count);
            }
        }
    }

    private System.Threading.Tasks.Task ReadAsync(Client client) => ReadAsync(client, _ids[client.Random.Next(Objects)]);

    private async Task<VersionedValue?> ReadAsync(Client client, string id)
    {
        long call = _history.Call(client.Number, new VersionedInput(id, false));
        try
        {
            GetConfigResponse answer = await _managers
                .Control(client.Manager)
                .GetConfigAsync(new GetConfigRequest { ConfigId = id }, deadline: DateTime.UtcNow + CallTimeout);
            VersionedValue value = ValueOf(answer.Config);
            _history.Return(call, value);
            return value;
        }
        catch (RpcException e)
        {
            _history.Rejected(call);
            HandleError("get", client, e);
            return null;
        }
    }

    // A client sometimes sends two updates after one read, so the second has a stale version.
    private async System.Threading.Tasks.Task WriteAsync(Client client)
    {
        string id = _ids[client.Random.Next(Objects)];
        if (await ReadAsync(client, id) is not { } known)
        {
            return;
        }

        int updates = client.Random.Next(4) == 0 ? 2 : 1;
        for (int i = 0; i < updates; i++)
        {
            await UpdateAsync(client, id, known.Version);
        }
    }

    private async System.Threading.Tasks.Task UpdateAsync(Client client, string id, ulong version)
    {
        long value = Interlocked.Increment(ref _values);
        var request = new UpdateConfigRequest
        {
            ConfigId = id,
            ConfigVersion = new ObjectVersion { Index = version },
        };
        request.Spec = Spec($"{_name}-object-{Array.IndexOf(_ids, id)}", value);
        long call = _history.Call(client.Number, new VersionedInput(id, true, version, value));
        long began = Stopwatch.GetTimestamp();
        try
        {
            UpdateConfigResponse answer = await _managers
                .Control(client.Manager)
                .UpdateConfigAsync(request, deadline: DateTime.UtcNow + CallTimeout);
            _history.Return(call, ValueOf(answer.Config));
            Acknowledge(began);
        }
        catch (RpcException e)
        {
            if (HandleError("update", client, e))
            {
                Interlocked.Increment(ref _unknown);
            }
            else
            {
                _history.Rejected(call);
            }
        }
    }

    private async System.Threading.Tasks.Task MakeAsync(Client client)
    {
        string name = $"{_name}-made-{Interlocked.Increment(ref _values)}";
        long began = Stopwatch.GetTimestamp();
        try
        {
            CreateConfigResponse answer = await _managers
                .Control(client.Manager)
                .CreateConfigAsync(new CreateConfigRequest { Spec = Spec(name, 0) }, deadline: DateTime.UtcNow + CallTimeout);
            _created[answer.Config.Id] = name;
            Acknowledge(began);
        }
        catch (RpcException e)
        {
            if (HandleError("create", client, e))
            {
                Interlocked.Increment(ref _unknown);
            }
            else
            {
                _rejected.Add(name);
            }
        }
    }

    /// <returns>True if the write may have been applied despite the error. Only some errors leave the outcome unknown.</returns>
    private bool HandleError(string what, Client client, RpcException e)
    {
        SwarmErrorCode code = RpcErrors.ToSwarmException(e).Code;
        if (code == SwarmErrorCode.OutOfSequence && what == "update")
        {
            return false;
        }

        client.Manager = (client.Manager + 1) % _managers.Count;
        if (
            RpcErrors.Classify(e) == CallFailure.NotSent
            || code is SwarmErrorCode.NotLeader
            || (code == SwarmErrorCode.Unavailable && !RpcErrors.IsTransportError(e))
        )
        {
            return false;
        }

        if (!RpcErrors.IsTransportError(e) && code is not (SwarmErrorCode.OutcomeUnknown or SwarmErrorCode.DeadlineExceeded))
        {
            _unexpectedErrors.Add($"{what}: {code}: {e.Status.Detail}");
        }

        return true;
    }

    private void Acknowledge(long began)
    {
        long now = Stopwatch.GetTimestamp();
        Interlocked.Increment(ref _acknowledged);
        lock (_gate)
        {
            _waiting.RemoveAll(w => began >= w.After && w.Done.TrySetResult(now));
        }
    }

    private sealed class Client(int number, int manager, SeededRandom random)
    {
        public int Number => number;

        public SeededRandom Random => random;

        public int Manager { get; set; } = manager;
    }
}
