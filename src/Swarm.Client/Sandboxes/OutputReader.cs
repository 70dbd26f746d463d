// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>Reads a program's captured output from its node. Each attempt resumes where the last one stopped. Not thread-safe.</summary>
internal sealed class OutputReader(ApiCalls calls, string taskId, string commandId, Stream? outputCopy, Stream? errorCopy)
{
    private readonly ArrayBufferWriter<byte> _output = new();
    private readonly ArrayBufferWriter<byte> _error = new();
    private TaskExit? _exit;

    public bool HasStarted => _exit?.Outcome != TaskExit.Types.Outcome.FailedToStart;

    public async Task ReadAsync(CancellationToken cancellationToken)
    {
        var position = new OutputPosition
        {
            CommandId = commandId,
            OutputOffset = _output.WrittenCount,
            ErrorOffset = _error.WrittenCount,
        };
        await using TaskChannel channel = await calls.OpenAsync(
            new TaskRequest { TaskId = taskId, ReadOutput = position },
            cancellationToken
        );
        while (_exit is null)
        {
            TaskFrame frame = await channel.ReadAsync(cancellationToken)
                ?? throw new SwarmException(SwarmErrorCode.Unavailable, "the node closed the output stream early");
            await AppendAsync(frame.Data, _output, outputCopy, cancellationToken);
            await AppendAsync(frame.ErrorData, _error, errorCopy, cancellationToken);
            _exit = frame.Exit;
        }
    }

    /// <summary>Records that the node can no longer deliver the rest of the result.</summary>
    public void Interrupt(RunOutcome outcome, string message)
    {
        bool isTruncated = outcome != RunOutcome.FailedToStart;
        _exit = new TaskExit
        {
            Outcome = (TaskExit.Types.Outcome)outcome,
            ExitCode = -1,
            Message = message,
            OutputTruncated = isTruncated,
            ErrorTruncated = isTruncated,
        };
    }

    /// <summary>Replaces the node's explanation of the exit, keeping the rest of the result.</summary>
    public void SetMessage(string message) => _exit!.Message = message;

    public RunResult ToResult(FileCollector? files = null) =>
        new()
        {
            Outcome = (RunOutcome)_exit!.Outcome,
            ExitCode = _exit.ExitCode,
            Message = _exit.Message,
            Duration = _exit.Duration?.ToTimeSpan() ?? TimeSpan.Zero,
            StandardOutput = new RunOutput { Bytes = _output.WrittenMemory, IsTruncated = _exit.OutputTruncated },
            StandardError = new RunOutput { Bytes = _error.WrittenMemory, IsTruncated = _exit.ErrorTruncated },
            Files = files?.Files ?? [],
            SkippedFiles = files?.Skipped ?? [],
        };

    private static async Task AppendAsync(
        ByteString data,
        ArrayBufferWriter<byte> buffer,
        Stream? copy,
        CancellationToken cancellationToken
    )
    {
        if (data.IsEmpty)
        {
            return;
        }

        buffer.Write(data.Span);
        if (copy is not null)
        {
            await copy.WriteAsync(data.Memory, cancellationToken);
            await copy.FlushAsync(cancellationToken);
        }
    }
}
