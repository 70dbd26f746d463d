// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;

namespace Swarm.Client;

/// <summary>Reads a program's captured output and result from its node, and resumes after interruptions. Not thread-safe.</summary>
/// <param name="commandId">The command, or empty for a run.</param>
/// <param name="maxBytes">The limit for each stream, which a node that runs hostile code is not trusted to keep.</param>
internal sealed class OutputReader(SandboxSession session, string commandId, long maxBytes)
{
    private readonly long[] _offsets = [0, 0];
    private TaskExit? _exit;

    /// <summary>Gets or sets a stream that is already delivering the output. The reader closes it.</summary>
    public TaskChannel? Channel { get; set; }

    /// <summary>Gets how much of each stream a result holds in memory. The rest is dropped, and reported as truncation.</summary>
    public long MaxResultBytes { get; init; } = long.MaxValue;

    /// <summary>Gets the outcome, once the output has ended.</summary>
    public RunOutcome? FinalOutcome => (RunOutcome?)_exit?.Outcome;

    /// <summary>Gets why the node's result is unavailable, if the outcome did not come from the node.</summary>
    public SandboxStoppedException? Interruption { get; private set; }

    public async IAsyncEnumerable<OutputChunk> ReadChunksAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Decoder[] decoders = [Encoding.UTF8.GetDecoder(), Encoding.UTF8.GetDecoder()];
        char[] text = new char[Encoding.UTF8.GetMaxCharCount(TaskChannel.MaxDataBytes)];
        await foreach ((int stream, ByteString data) in ReadAsync(cancellationToken))
        {
            int length = decoders[stream].GetChars(data.Span, text, flush: false);
            yield return new OutputChunk(stream == 1, data.Memory, new string(text, 0, length));

            // The node reports truncation only at the exit, which is too late for a live reader.
            if (_offsets[stream] == maxBytes)
            {
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"the program's standard {(stream == 0 ? "output" : "error")} has reached its limit of {maxBytes} bytes, and the rest "
                        + $"is discarded. Start it with a higher {(commandId.Length == 0 ? "MaxOutput" : "MaxOutputBytes")}, "
                        + "or have it write to a file"
                );
            }
        }

        ThrowIfIncomplete();
    }

    public async Task<RunResult> ReadResultAsync(Stream? outputCopy, Stream? errorCopy, CancellationToken cancellationToken)
    {
        ArrayBufferWriter<byte>[] buffers = [new(), new()];
        await foreach ((int stream, ByteString data) in ReadAsync(cancellationToken))
        {
            buffers[stream].Write(data.Span[..(int)Math.Min(data.Length, MaxResultBytes - buffers[stream].WrittenCount)]);
            if ((stream == 0 ? outputCopy : errorCopy) is { } copy)
            {
                await copy.WriteAsync(data.Memory, cancellationToken);
                await copy.FlushAsync(cancellationToken);
            }
        }

        return new RunResult
        {
            Outcome = (RunOutcome)_exit!.Outcome,
            ExitCode = _exit.ExitCode,
            Message = _exit.Message,
            Duration = _exit.Duration?.ToTimeSpan() ?? TimeSpan.Zero,
            CpuTime = _exit.CpuTime?.ToTimeSpan(),
            PeakMemoryBytes = _exit.PeakMemoryBytes > 0 ? _exit.PeakMemoryBytes : null,
            RefusedConnections = [.. _exit.Refusals.Take(RefusedConnection.MaxListed).Select(RefusedConnection.From)],
            StandardOutput = new RunOutput
            {
                Bytes = buffers[0].WrittenMemory,
                IsTruncated = _exit.OutputTruncated || _offsets[0] > MaxResultBytes,
            },
            StandardError = new RunOutput
            {
                Bytes = buffers[1].WrittenMemory,
                IsTruncated = _exit.ErrorTruncated || _offsets[1] > MaxResultBytes,
            },
        };
    }

    private async IAsyncEnumerable<(int Stream, ByteString Data)> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        try
        {
            while (await NextAsync(cancellationToken) is { } frame)
            {
                (int stream, ByteString data) = frame.ErrorData.IsEmpty ? (0, frame.Data) : (1, frame.ErrorData);
                _offsets[stream] += data.Length;
                yield return _offsets[stream] <= maxBytes && data.Length is > 0 and <= TaskChannel.MaxDataBytes
                    ? (stream, data)
                    : throw new SwarmException(
                        SwarmErrorCode.Internal,
                        $"node {session.Info.NodeId} sent more output than the limit allows"
                    );
            }
        }
        finally
        {
            Channel?.Abort();
        }
    }

    // Returns null once there is a result.
    private async Task<TaskFrame?> NextAsync(CancellationToken cancellationToken)
    {
        TaskFrame? frame = null;
        try
        {
            await session.WaitForNodeAsync(progress: null, cancellationToken);
            await session.OnNodeAsync(ReadFrameAsync, cancellationToken);
            _exit = frame!.Exit;
            if (_exit?.Outcome == Outcome.Canceled)
            {
                await ExplainCancellationAsync(_exit, cancellationToken);
            }
        }
        catch (SandboxStoppedException e)
        {
            Interrupt(e);
        }
        catch (SwarmException e) when (e.Reason == TaskChannel.TaskStoppedReason)
        {
            Interrupt(new SandboxStoppedException("the command's sandbox was lost", e) { Outcome = RunOutcome.NodeLost });
        }

        return _exit is null ? frame : null;

        async Task ReadFrameAsync()
        {
            try
            {
                var position = new OutputPosition
                {
                    CommandId = commandId,
                    OutputOffset = _offsets[0],
                    ErrorOffset = _offsets[1],
                };
                Channel ??= await session.OpenAsync(new TaskRequest { ReadOutput = position }, cancellationToken);
                frame = await Channel.ReadAsync(cancellationToken)
                    ?? throw new SwarmException(SwarmErrorCode.Unavailable, "the node closed the output stream early");
            }
            catch (SwarmException)
            {
                Channel?.Abort();
                Channel = null;
                throw;
            }
        }
    }

    // The node only knows that it was told to stop the task. The managers know why, or that it was declared lost.
    private async Task ExplainCancellationAsync(TaskExit exit, CancellationToken cancellationToken)
    {
        if (commandId.Length == 0)
        {
            await session.WaitForExitAsync(cancellationToken);
            exit.Message = session.Info.Exit is { Outcome: Outcome.Canceled } known ? known.Message : exit.Message;
        }
        else
        {
            await session.TryRefreshAsync(cancellationToken);
        }

        session.ThrowIfGone();
    }

    private void ThrowIfIncomplete()
    {
        if (Interruption is not null)
        {
            throw Interruption;
        }

        if (_exit?.Outcome == Outcome.FailedToStart || (_exit?.Outcome == Outcome.NodeLost && _exit.OutputTruncated))
        {
            // A command can fail or be lost while its sandbox keeps running.
            throw commandId.Length == 0
                ? new SandboxStoppedException(_exit.Message) { Outcome = (RunOutcome)_exit.Outcome }
                : new SwarmException(SwarmErrorCode.FailedPrecondition, _exit.Message);
        }

        if (_exit!.OutputTruncated || _exit.ErrorTruncated)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the program has finished, but its node could not capture all of its output. Call WaitAsync for the outcome"
            );
        }
    }

    private void Interrupt(SandboxStoppedException cause)
    {
        Interruption = cause;
        bool isTruncated = cause.Outcome != RunOutcome.FailedToStart;
        _exit = new TaskExit
        {
            Outcome = (Outcome)cause.Outcome,
            ExitCode = -1,
            Message = cause.Message,
            OutputTruncated = isTruncated,
            ErrorTruncated = isTruncated,
        };
    }
}
