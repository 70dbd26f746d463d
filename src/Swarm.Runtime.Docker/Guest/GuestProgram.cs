// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Guest;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>A program that a guest has started. The guest keeps its input, output and result while the node is away.</summary>
internal sealed class GuestProgram(GuestClient guest, string id, long maxOutputBytes) : ITaskCommand, IProgramControl
{
    private const int MaxInputBytes = 256 * 1024;

    private readonly CancellationTokenSource _disposed = new();
    private readonly TaskCompletionSource _finished = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ProgramExit? _exit;
    private volatile bool _hasReader;

    public string Id => id;

    public TimeSpan? RunTime => _exit?.RunTime;

    public TaskResourceUsage? Usage => _exit is { PeakMemoryBytes: > 0 } exit ? GetUsage(exit) : null;

    public static TaskResourceUsage GetUsage(ProgramExit exit) =>
        new() { CpuTime = exit.CpuTime, MemoryBytes = Math.Max(0, exit.PeakMemoryBytes) };

    public static TaskExitException Evicted(ProgramExit exit) =>
        new($"evicted: {UntrustedText.Sanitize(exit.Eviction)}") { IsEvicted = true };

    public static ProgramRequest CreateRequest(string id, ExecStart start) =>
        new(
            id,
            [.. start.Command],
            [.. start.Env],
            start.Dir,
            start.User,
            start.TerminalSize is { } size ? Math.Max(1, size.Rows) : 0,
            start.TerminalSize?.Columns ?? 0,
            Timeout: default,
            MaxOutputBytes: long.MaxValue,
            HasInput: true,
            IsEssential: false,
            IsTransient: false
        );

    /// <summary>Delivers the whole input in the background, followed by end-of-file. The guest skips what it already has.</summary>
    public void Deliver(ReadOnlyMemory<byte> input)
    {
        if (!input.IsEmpty)
        {
            _ = DeliverAsync();
        }

        async Task DeliverAsync()
        {
            try
            {
                await WriteInputAsync(writeId: 0, offset: 0, input, _disposed.Token);
                await guest.WaitAsync(Operation.CloseInput, Arguments().Add(1), _disposed.Token);
            }
            catch (Exception)
            {
                // The program is gone, which its waiter reports, or the next controller will resume.
            }
        }
    }

    public async IAsyncEnumerable<ExecChunk> ReadOutputAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        // For each stream, the offset of the next byte from the guest, and of the next byte for the caller.
        long[] offsets = [0, 0];
        long[] delivered = [0, 0];
        GuestChannel? channel = null;
        _hasReader = true;
        try
        {
            while (await guest.RetryAsync(ReadAsync, limit: null, cancellationToken) is { } frame)
            {
                int stream = frame.Kind == FrameKind.ErrorData ? 1 : 0;
                long offset = Math.Max(offsets[stream], delivered[stream]);
                ReadOnlyMemory<byte> data = frame.Payload.AsMemory((int)Math.Min(offset - offsets[stream], frame.Payload.Length));
                offsets[stream] += frame.Payload.Length;
                delivered[stream] = Math.Max(offsets[stream], delivered[stream]);
                if (!data.IsEmpty)
                {
                    yield return new ExecChunk(stream == 0 ? LogStream.Stdout : LogStream.Stderr, data) { Offset = offset };
                }
            }
        }
        finally
        {
            channel?.Dispose();
            _finished.TrySetResult();
        }

        async Task<(FrameKind Kind, byte[] Payload)?> ReadAsync(GuestConnection connection)
        {
            try
            {
                bool isFirst = channel is null;
                channel ??= connection.Open(Operation.ReadOutput, Arguments());
                (FrameKind Kind, byte[] Payload)? frame = await channel.ReadAsync(cancellationToken);
                if (isFirst && frame is { Kind: FrameKind.Accepted } accepted)
                {
                    var start = new Reader(accepted.Payload);
                    offsets = [Math.Max(0, start.Number()), Math.Max(0, start.Number())];
                    frame = await channel.ReadAsync(cancellationToken);
                }

                if (frame is not { } next)
                {
                    _exit = ProgramExit.Read(await channel.ReadResultAsync(cancellationToken));
                    return null;
                }

                bool isOutput = next.Kind is FrameKind.Data or FrameKind.ErrorData && next.Payload.Length <= GuestProtocol.MaxDataBytes;
                bool isWithinLimit = next.Payload.Length <= maxOutputBytes - offsets[next.Kind == FrameKind.ErrorData ? 1 : 0];
                return isOutput && isWithinLimit ? next : throw channel.Unexpected(next.Kind);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
            {
                channel = null;
                throw;
            }
        }
    }

    /// <summary>Waits until an exited program's output has been read. An honest guest has only a few megabytes left to send.</summary>
    public async Task DrainAsync(TimeSpan limit, TimeProvider time, CancellationToken cancellationToken)
    {
        try
        {
            await _finished.Task.WaitAsync(limit, time, cancellationToken);
        }
        catch (TimeoutException)
        {
            // The agent flags the output as truncated.
        }
    }

    public async Task<int> WaitAsync(CancellationToken cancellationToken = default)
    {
        // The result follows the output.
        if (_hasReader)
        {
            await _finished.Task.WaitAsync(cancellationToken);
        }

        return _exit switch
        {
            null => throw guest.End ?? new TaskExitException("the container has lost the command's result"),
            { Eviction.Length: > 0 } exit => throw Evicted(exit),
            { IsOutOfMemory: true } exit => throw new TaskExitException((int)exit.Code, "the sandbox ran out of memory")
            {
                IsOutOfMemory = true,
            },
            { HasTimedOut: true } exit => throw new TaskExitException((int)exit.Code, "the program timed out") { IsTimedOut = true },
            { WasStopped: true } => throw new TaskExitException("the sandbox stopped") { IsEvicted = true },
            { } exit => (int)exit.Code,
        };
    }

    public Task KillAsync(CancellationToken cancellationToken = default) =>
        _exit is not null ? Task.CompletedTask : guest.EnforceAsync(KillTreeAsync, cancellationToken);

    /// <summary>Kills the program, or what it has left in the background.</summary>
    public Task KillTreeAsync(CancellationToken cancellationToken) =>
        IgnoreUnknownAsync(guest.WaitAsync(Operation.Kill, Arguments(), cancellationToken));

    public async Task ReleaseAsync(CancellationToken cancellationToken = default) =>
        await IgnoreUnknownAsync(guest.CallAsync(Operation.Release, Arguments(), cancellationToken));

    public async Task WriteInputAsync(long writeId, long offset, ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        for (int at = 0; at < data.Length; at += MaxInputBytes)
        {
            Writer arguments = Arguments().Add(writeId).Add(offset + at).AddBytes(data.Span[at..Math.Min(at + MaxInputBytes, data.Length)]);
            await IgnoreUnknownAsync(guest.WaitAsync(Operation.WriteInput, arguments, cancellationToken));
        }
    }

    public Task CloseInputAsync(CancellationToken cancellationToken = default) =>
        IgnoreUnknownAsync(guest.WaitAsync(Operation.CloseInput, Arguments().Add(Random.Shared.NextInt64()), cancellationToken));

    public Task SignalAsync(int signal, CancellationToken cancellationToken = default) =>
        SignalAsync(signal, toGroup: true, cancellationToken);

    // A signal is not idempotent, so it is never sent again.
    public async Task SignalAsync(int signal, bool toGroup, CancellationToken cancellationToken)
    {
        GuestConnection connection = await guest.ConnectAsync(cancellationToken);
        await IgnoreUnknownAsync(connection.CallAsync(Operation.Signal, Arguments().Add(signal).Add(toGroup), cancellationToken));
    }

    public Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default) =>
        IgnoreUnknownAsync(guest.CallAsync(Operation.Resize, Arguments().Add(size.Rows).Add(size.Columns), cancellationToken));

    public async ValueTask DisposeAsync()
    {
        await _disposed.CancelAsync();
        _disposed.Dispose();
    }

    // The guest forgets a program once the node has its result.
    private static async Task IgnoreUnknownAsync(Task call)
    {
        try
        {
            await call;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            // It has exited.
        }
    }

    private Writer Arguments() => new Writer().Add(id);
}

/// <summary>An exec session in a run or sandbox. The guest kills the program if the node's connection breaks.</summary>
internal sealed class GuestExec(GuestProgram program, TimeProvider time) : ITaskExec
{
    private const int SigHup = 1;

    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _disposed = new();
    private IAsyncEnumerator<ExecChunk>? _output;
    private Task<bool>? _reading;
    private long _written;

    public Task WriteInputAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        _written += data.Length;
        return program.WriteInputAsync(writeId: 0, _written - data.Length, data, cancellationToken);
    }

    public Task CloseInputAsync(CancellationToken cancellationToken = default) => program.CloseInputAsync(cancellationToken);

    public Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default) =>
        program.ResizeAsync(size, cancellationToken);

    public async Task<ExecChunk?> ReadOutputAsync(CancellationToken cancellationToken = default)
    {
        _output ??= program.ReadOutputAsync(_disposed.Token).GetAsyncEnumerator(_disposed.Token);
        _reading ??= _output.MoveNextAsync().AsTask();
        try
        {
            bool hasChunk = await _reading.WaitAsync(cancellationToken);
            _reading = hasChunk ? null : _reading;
            return hasChunk ? _output.Current : null;
        }
        catch (Exception e) when (e is TaskExitException or SwarmException)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"the connection to the program was lost: {e.Message}", e);
        }
    }

    public async Task<int> WaitAsync(CancellationToken cancellationToken = default)
    {
        while (await ReadOutputAsync(cancellationToken) is not null)
        {
            // The result follows the output.
        }

        try
        {
            return await program.WaitAsync(cancellationToken);
        }
        catch (TaskExitException e)
        {
            return e.ExitCode > 0 ? e.ExitCode : Engine.ContainerExitStatus.Killed;
        }
    }

    public async ValueTask DisposeAsync()
    {
        using var grace = new CancellationTokenSource(GracePeriod, time);
        using var limit = new CancellationTokenSource(2 * GracePeriod, time);
        if (program.RunTime is null)
        {
            await TryAsync(HangUpAsync());
            await TryAsync(program.KillTreeAsync(limit.Token));
        }

        await TryAsync(program.ReleaseAsync(limit.Token));
        await _disposed.CancelAsync();
        _disposed.Dispose();
        await program.DisposeAsync();

        async Task HangUpAsync()
        {
            await program.SignalAsync(SigHup, grace.Token);
            await WaitAsync(grace.Token);
        }

        // If a step fails, the session is over, and the guest cleans up by itself.
        static ConfiguredTaskAwaitable TryAsync(Task step) =>
            step.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }
}
