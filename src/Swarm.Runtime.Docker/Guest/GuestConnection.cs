// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Text;
using Swarm.Api;
using Swarm.Core;
using Swarm.Guest;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>
/// One session with a guest, which is not trusted: it can send only as many bytes as it was asked for, and must keep answering. The session
/// renews the guest's lease for as long as it is open. Thread-safe.
/// </summary>
#pragma warning disable CA2213 // The token source has no timer, and the loops can still use it.
internal sealed class GuestConnection(IGuestStreams streams, Func<TimeSpan> getLease, TimeProvider time) : IDisposable
{
    /// <summary>The reason of the error that closes a connection whose guest broke the protocol.</summary>
    public const string HostileReason = "guest-hostile";

    /// <summary>The reason of the error that closes a connection whose guest did not answer.</summary>
    public const string SilentReason = "guest-silent";

    public const int MaxPayloadBytes = GuestProtocol.MaxDataBytes + 1024;

    public static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(15);
    public static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(10);

    private const int MaxUnsentBytes = 1 << 20;

    private readonly Lock _lock = new();
    private readonly uint _session = (uint)Random.Shared.NextInt64(1, uint.MaxValue);
    private readonly Dictionary<uint, GuestChannel> _channels = [];
    private readonly CancellationTokenSource _closing = new();
    private readonly TaskCompletionSource<Reader> _greeted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<SwarmException> _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ArrayBufferWriter<byte> _unsent = new();
    private ArrayBufferWriter<byte> _spare = new();
    private Task _flushing = Task.CompletedTask;
    private bool _isFlushing;
    private uint _sent;
    private uint _received;
    private uint _lastChannel;
    private string _lastWords = "";

    // How many more bytes the guest may send. The initial amount covers what it still had to say to an earlier session.
    private long _allowance = 4 << 20;

    /// <summary>Gets a task that completes with the reason once the session is over.</summary>
    public Task<SwarmException> Closed => _closed.Task;

    /// <summary>Gets or sets whether the guest has its settings, which it loses if its container is restarted.</summary>
    public bool IsConfigured { get; set; }

    /// <summary>Gets whether the session ends once it has no operations.</summary>
    public bool ClosesWhenIdle { get; init; }

    /// <summary>Receives the size of the container's engine files, and its disk's free space, after each renewal.</summary>
    public Action<long, long> OnRenewed { get; init; } = static (_, _) => { };

    public TimeProvider Time => time;

    /// <exception cref="SwarmException">Unavailable: there was no valid answer. The connection is then closed.</exception>
    public async Task GreetAsync(CancellationToken cancellationToken)
    {
        _ = Task.Run(ReceiveAsync, CancellationToken.None);
        Send(0, FrameKind.Hello, default, allowance: 0);
        try
        {
            Reader hello = await _greeted.Task.WaitAsync(AnswerTimeout, time, cancellationToken);
            if (hello.Number() is not GuestProtocol.Version and long version)
            {
                throw Reject($"it speaks version {version} of the protocol, which this node doesn't");
            }

            IsConfigured = hello.Flag();

            // A guest that only greets would otherwise count as responsive.
            await RenewAsync(cancellationToken);
            _ = KeepRenewingAsync();
        }
        catch (Exception e) when (e is not SwarmException { Code: SwarmErrorCode.Unavailable })
        {
            SwarmException silence = Close("it did not answer", SilentReason);
            cancellationToken.ThrowIfCancellationRequested();
            throw silence;
        }
    }

    public GuestChannel Open(Operation operation, Writer? arguments = null)
    {
        byte[] request = [(byte)operation, .. (arguments?.Payload ?? default).Span];
        if (request.Length > GuestProtocol.MaxRequestBytes)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the request exceeds {GuestProtocol.MaxRequestBytes} bytes");
        }

        int window = GuestProtocol.GetWindow(operation);
        GuestChannel channel;
        lock (_lock)
        {
            channel = new GuestChannel(this, ++_lastChannel, window);
            _channels.Add(channel.Id, channel);
        }

        Send(channel.Id, FrameKind.Open, request, allowance: window + (2 * MaxPayloadBytes));
        if (Closed.IsCompleted)
        {
            _ = FailAsync();
        }

        return channel;

        async Task FailAsync() => channel.Finish(await Closed);
    }

    /// <summary>Performs an operation that has no data frames, and returns its result.</summary>
    public async Task<Reader> CallAsync(Operation operation, Writer? arguments, CancellationToken cancellationToken)
    {
        using GuestChannel channel = Open(operation, arguments);
        return await channel.ReadResultAsync(cancellationToken);
    }

    /// <summary>Queues a frame.</summary>
    /// <param name="allowance">How many bytes the guest may send in response.</param>
    public void Send(uint channel, FrameKind kind, ReadOnlyMemory<byte> payload, long allowance)
    {
        TaskCompletionSource flushed;
        lock (_lock)
        {
            if (Closed.IsCompleted)
            {
                return;
            }

            // Escaping can double a frame's size.
            _allowance += 2 * (allowance + GuestProtocol.FrameCost);
            new Frame(_session, _sent++, channel, kind, payload).WriteTo(_unsent);
            if (_isFlushing)
            {
                return;
            }

            _isFlushing = true;
            flushed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _flushing = flushed.Task;
        }

        _ = FlushAsync(flushed);
    }

    /// <summary>Waits until the queue has room. Credit alone can't bound it, because the guest could grant credit without reading.</summary>
    public Task WaitForRoomAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            return _unsent.WrittenCount < MaxUnsentBytes ? Task.CompletedTask : _flushing.WaitAsync(cancellationToken);
        }
    }

    /// <summary>Stops routing frames to a channel. Returns false if it had already finished.</summary>
    public bool Remove(GuestChannel channel)
    {
        lock (_lock)
        {
            return _channels.Remove(channel.Id);
        }
    }

    /// <summary>Closes the connection because the guest broke the protocol, and returns the error.</summary>
    public SwarmException Reject(string why) => Close(why, HostileReason);

    public void Dispose() => Close("the node closed it");

    private SwarmException Close(string why, string? reason = null)
    {
        string details = _lastWords.Length > 0 ? $" (its last error: {UntrustedText.Sanitize(_lastWords.Trim())})" : "";
        var error = new SwarmException(SwarmErrorCode.Unavailable, $"lost the connection to the container's guest process: {why}{details}")
        {
            Reason = reason,
        };
        GuestChannel[] open;
        lock (_lock)
        {
            if (!_closed.TrySetResult(error))
            {
                return error;
            }

            open = [.. _channels.Values];
            _channels.Clear();
        }

        if (_greeted.TrySetException(error))
        {
            // Marks the exception as observed, because nobody may be waiting for the greeting.
            _ = _greeted.Task.Exception;
        }

        Array.ForEach(open, channel => channel.Finish(error));
        _closing.Cancel();
        streams.Dispose();
        return error;
    }

    private async Task FlushAsync(TaskCompletionSource flushed)
    {
        try
        {
            while (Take() is { IsEmpty: false } bytes)
            {
                await streams.WriteAsync(bytes, _closing.Token);
            }
        }
        catch (Exception e)
        {
            Close(e.Message);
        }

        flushed.SetResult();

        ReadOnlyMemory<byte> Take()
        {
            lock (_lock)
            {
                ReadOnlyMemory<byte> bytes = _unsent.WrittenMemory;
                _isFlushing = !bytes.IsEmpty;
                (_unsent, _spare) = (_spare, _unsent);
                _unsent.ResetWrittenCount();
                return bytes;
            }
        }
    }

    private async Task ReceiveAsync()
    {
        const int maxLastWords = 200;
        var reader = new FrameReader(MaxPayloadBytes);
        try
        {
            while (!Closed.IsCompleted && await streams.ReadAsync(_closing.Token) is { } chunk)
            {
                if (!TrySpend(chunk.Data.Length))
                {
                    Close("it sent more than it was asked for", _greeted.Task.IsCompleted ? HostileReason : SilentReason);
                }
                else if (chunk.Stream == LogStream.Stderr)
                {
                    _lastWords = Encoding.UTF8.GetString(chunk.Data.Span[..Math.Min(chunk.Data.Length, maxLastWords)]);
                }
                else
                {
                    ReadOnlyMemory<byte> input = chunk.Data;
                    while (reader.Read(ref input) is { } frame)
                    {
                        Dispatch(frame);
                    }
                }
            }

            Close("its output was closed");
        }
        catch (Exception e)
        {
            Close(e.Message);
        }
    }

    private bool TrySpend(int bytes)
    {
        lock (_lock)
        {
            _allowance -= bytes;
            return _allowance >= 0;
        }
    }

    private void Dispatch(Frame frame)
    {
        if (frame.Session != _session && !_greeted.Task.IsCompleted)
        {
            return;
        }

        // Another session has taken over if the greeting of an earlier connection was delayed.
        if (frame.Session != _session || frame.Sequence != _received++ || frame.Kind == FrameKind.Reset)
        {
            Close("a message was lost");
        }
        else if (frame.Kind == FrameKind.Hello)
        {
            _greeted.TrySetResult(new Reader(frame.Payload.ToArray()));
        }
        else
        {
            GuestChannel? channel;
            lock (_lock)
            {
                channel = _channels.GetValueOrDefault(frame.Channel);
            }

            channel?.Receive(frame.Kind, frame.Payload);
        }
    }

    // An idle container shouldn't keep what its last upload needed.
    private void TrimBuffers()
    {
        lock (_lock)
        {
            if (!_isFlushing)
            {
                _unsent = new ArrayBufferWriter<byte>();
                _spare = new ArrayBufferWriter<byte>();
            }
        }
    }

    private async Task RenewAsync(CancellationToken cancellationToken)
    {
        using GuestChannel channel = Open(Operation.Renew, new Writer().Add(getLease()));
        channel.StallTimeout = AnswerTimeout;
        Reader result = await channel.ReadResultAsync(cancellationToken);
        OnRenewed(result.Number(), Math.Max(0, result.Number()));
    }

    private async Task KeepRenewingAsync()
    {
        try
        {
            await Task.Delay(RenewalInterval, time, _closing.Token);
            while (!ClosesWhenIdle || _channels.Count > 0)
            {
                await RenewAsync(_closing.Token);
                TrimBuffers();
                await Task.Delay(RenewalInterval, time, _closing.Token);
            }

            Dispose();
        }
        catch (Exception)
        {
            Close("it stopped answering", SilentReason);
        }
    }
}
