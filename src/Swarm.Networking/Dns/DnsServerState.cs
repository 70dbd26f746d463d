// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Runtime.InteropServices;

namespace Swarm.Networking.Dns;

/// <summary>State shared by the UDP and TCP servers: the zone, forwarder, counters and in-flight operation count.</summary>
internal sealed class DnsServerState : IDisposable
{
    private const ulong GoldenRatio = 0x9E3779B97F4A7C15;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly DnsForwarder _forwarder;
    private volatile DnsZone _zone;
    private volatile DnsClientZones _clientZones = DnsClientZones.None;
    private ulong _rotation;
    private int _running = 1;

    public DnsServerState(DnsZone zone, DnsServerOptions options)
    {
        _zone = zone;
        Options = options;
        Stop = _stop.Token;
        _forwarder = new DnsForwarder(options, Counters, Stop);
        options.Random(MemoryMarshal.AsBytes(new Span<ulong>(ref _rotation)));
    }

    public DnsServerOptions Options { get; }

    public DnsCounters Counters { get; } = new();

    /// <summary>A token that is canceled when the server stops.</summary>
    public CancellationToken Stop { get; }

    public DnsZone Zone
    {
        get => _zone;
        set => _zone = value;
    }

    public DnsClientZones ClientZones
    {
        get => _clientZones;
        set => _clientZones = value;
    }

    public IReadOnlyList<IPEndPoint> Upstreams
    {
        get => _forwarder.Upstreams;
        set => _forwarder.Upstreams = value;
    }

    /// <summary>Answers a query from the given zone and updates the counters.</summary>
    public DnsResult WriteResponse(DnsZone zone, ReadOnlySpan<byte> query, Span<byte> response, bool isStream, out int length)
    {
        DnsResult result = zone.WriteResponse(query, response, isStream, NextRotation(), out length);
        if (result == DnsResult.Answered)
        {
            Counters.Answered();
        }
        else if (result == DnsResult.Ignored)
        {
            Counters.Ignored();
        }

        return result;
    }

    /// <summary>Forwards a query to the upstream servers.</summary>
    public ValueTask ForwardAsync(DnsExchange exchange, int port) => _forwarder.ForwardAsync(exchange, port);

    /// <summary>Registers an operation that shutdown must wait for.</summary>
    public void BeginOperation() => Interlocked.Increment(ref _running);

    /// <summary>Marks an operation as complete.</summary>
    public void EndOperation()
    {
        if (Interlocked.Decrement(ref _running) == 0)
        {
            _drained.SetResult();
        }
    }

    /// <summary>Cancels all operations.</summary>
    public void Cancel() => _stop.Cancel();

    /// <summary>Waits for all operations to complete.</summary>
    public Task WaitAsync()
    {
        EndOperation();
        return _drained.Task;
    }

    public void Dispose() => _stop.Dispose();

    // SplitMix64 (S. Vigna). A plain counter would not spread the load: clients alternate between A and AAAA queries, so with two addresses
    // each query type would always get the same one first.
    private ulong NextRotation()
    {
        ulong rotation = Interlocked.Add(ref _rotation, GoldenRatio);
        rotation = (rotation ^ (rotation >> 30)) * 0xBF58476D1CE4E5B9;
        rotation = (rotation ^ (rotation >> 27)) * 0x94D049BB133111EB;
        return rotation ^ (rotation >> 31);
    }
}
