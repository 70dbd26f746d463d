// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Runtime.InteropServices;

namespace Swarm.Networking.Dns;

/// <summary>
/// The parts that the UDP and the TCP server share: the zone, the forwarder, the counters, and the number of operations in progress.
/// </summary>
internal sealed class DnsServerState : IDisposable
{
    private const ulong Odd = 0x9E3779B97F4A7C15;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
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

    /// <summary>Is cancelled when the server stops.</summary>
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

    /// <summary>Writes a response from a zone, and counts it.</summary>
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

    /// <summary>Registers the start of an operation. The server waits for the end of all operations when it stops.</summary>
    public void BeginOperation() => Interlocked.Increment(ref _running);

    /// <summary>Registers the end of an operation.</summary>
    public void EndOperation()
    {
        if (Interlocked.Decrement(ref _running) == 0)
        {
            _ended.SetResult();
        }
    }

    /// <summary>Cancels all operations.</summary>
    public void Cancel() => _stop.Cancel();

    /// <summary>Waits until all operations have ended.</summary>
    public Task WaitAsync()
    {
        EndOperation();
        return _ended.Task;
    }

    public void Dispose() => _stop.Dispose();

    // Returns pseudo-random numbers (SplitMix64 by S. Vigna). A simple counter would not spread the load: programs request IPv4 and IPv6
    // addresses alternately, so with two addresses, each type would always start with the same address.
    private ulong NextRotation()
    {
        ulong rotation = Interlocked.Add(ref _rotation, Odd);
        rotation = (rotation ^ (rotation >> 30)) * 0xBF58476D1CE4E5B9;
        rotation = (rotation ^ (rotation >> 27)) * 0x94D049BB133111EB;
        return rotation ^ (rotation >> 31);
    }
}
