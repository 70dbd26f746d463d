// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Threading;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Kind = Swarm.Api.Ext.TaskRequest.OperationOneofCase;

namespace Swarm.Agent.Requests;

/// <summary>Serves one exec, upload, download or tunnel through a task's controller. Runs only in the task's executor mailbox.</summary>
#pragma warning disable CA1001 // The token source has no timer, and a posted cancellation can still use it after the operation.
internal sealed class ExecutorStream(ITaskController controller, string runtime, TaskChannel channel, Mailbox mailbox, ILogger logger)
#pragma warning restore CA1001
{
    private static readonly TimeSpan CloseGracePeriod = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();

    private CancellationToken Stopped => _stop.Token;

    internal async Task RunAsync(CancellationToken closed)
    {
        closed.ThrowIfCancellationRequested();
        using CancellationTokenRegistration registration = closed.Register(() => mailbox.Post(Stop));
        TaskRequest request = channel.Request;
        Task operation = (request.OperationCase, controller) switch
        {
            (Kind.Exec, ITaskExecSource source) => ExecAsync(source),
            (Kind.Connect, ITaskConnectionSource source) => TunnelAsync(source),
            (Kind.Upload, ITaskFileSource source) => UploadAsync(source),
            (Kind.Download, ITaskFileSource source) => DownloadAsync(source),
            (Kind.ListFiles, ITaskFileSource source) => ListAsync(source, request.ListFiles),
            (Kind.MoveFile, ITaskFileSource source) => source.MoveFileAsync(request.MoveFile.Path, request.MoveFile.NewPath, Stopped),
            (Kind.DeleteFile, ITaskFileSource source) => source.DeleteFileAsync(
                request.DeleteFile.Path,
                request.DeleteFile.Recursive,
                Stopped
            ),
            (Kind.Exec, _) => throw Unsupported("execute commands"),
            (Kind.Connect, _) => throw Unsupported("accept connections from clients"),
            (Kind.Upload or Kind.Download or Kind.ListFiles or Kind.MoveFile or Kind.DeleteFile, _) => throw Unsupported("copy files"),
            _ => throw Unsupported("perform this operation. Upgrade the node"),
        };
        await operation;
    }

    private SwarmException Unsupported(string action) =>
        new(SwarmErrorCode.Unimplemented, $"tasks with runtime '{runtime}' cannot {action}");

    private void Stop() => CancellationGuard.Cancel(_stop, error => CancellationGuard.LogCallbackThrew(logger, runtime, error));

    private Task SendAsync(TaskFrame frame) => channel.SendAsync(frame, Stopped);

    private Task DownloadAsync(ITaskFileSource source) =>
        channel.SendFilesAsync(source.ReadFilesAsync(channel.Request.Download, Stopped), Stopped);

    private Task ListAsync(ITaskFileSource source, FileListing listing) =>
        channel.SendFilesAsync(source.ListFilesAsync(listing.Path, listing.Depth, Stopped), Stopped);

    private async Task UploadAsync(ITaskFileSource source)
    {
        await SendAsync(new TaskFrame { Accepted = true });
        await source.WriteFilesAsync(channel.ReadFilesAsync(Stopped), Stopped);
    }

    private async Task ExecAsync(ITaskExecSource source)
    {
        await using ITaskExec exec = await source.StartExecAsync(channel.Request.Exec, Stopped);
        await SendAsync(new TaskFrame { Accepted = true });
        Task input = WatchAsync(CopyInputAsync(exec));
        try
        {
            while (await exec.ReadOutputAsync(Stopped) is { } chunk)
            {
                ByteString data = UnsafeByteOperations.UnsafeWrap(chunk.Data);
                await SendAsync(chunk.Stream == LogStream.Stderr ? new TaskFrame { ErrorData = data } : new TaskFrame { Data = data });
            }

            await SendAsync(new TaskFrame { Exit = new TaskExit { ExitCode = await exec.WaitAsync(Stopped) } });
        }
        finally
        {
            Stop();
            await input;
        }
    }

    private async Task CopyInputAsync(ITaskExec exec)
    {
        while (await channel.ReadAsync(Stopped) is { } frame)
        {
            if (frame.End)
            {
                await exec.CloseInputAsync(Stopped);
            }
            else if (frame.TerminalSize is { } size)
            {
                await exec.ResizeAsync(size, Stopped);
            }
            else if (!frame.Data.IsEmpty)
            {
                await exec.WriteInputAsync(frame.Data.Memory, Stopped);
            }
        }
    }

    private async Task TunnelAsync(ITaskConnectionSource source)
    {
        await using TaskConnection connection = await source.ConnectAsync((int)channel.Request.Connect, Stopped);
        await SendAsync(new TaskFrame { Accepted = true });
        Task responses = WatchAsync(CopyResponsesAsync(connection));
        try
        {
            await CopyRequestsAsync(connection, responses);

            // Closing a socket with unread data resets it, which could discard the client's last bytes.
            await BoundedWait.ForAllAsync([responses], CloseGracePeriod, mailbox.Time);
        }
        finally
        {
            Stop();
            await responses;
        }
    }

    private async Task CopyRequestsAsync(TaskConnection connection, Task responses)
    {
        bool isWritable = true;
        bool isClosed = false;
        while (!isClosed && await channel.ReadAsync(Stopped) is { } frame)
        {
            isClosed = frame.Close;
            try
            {
                if (isWritable && (frame.End || isClosed))
                {
                    isWritable = false;
                    await connection.CompleteWritesAsync(Stopped);
                }
                else if (isWritable)
                {
                    await connection.WriteAsync(frame.Data.Memory, Stopped);
                }
            }
            catch (IOException) when (!responses.IsCompleted)
            {
                // A server may respond and close without reading the whole request. Its response is delivered before a write fails.
            }
        }
    }

    private async Task CopyResponsesAsync(TaskConnection connection)
    {
        Memory<byte> buffer = new byte[TaskChannel.MaxDataBytes];
        while (await connection.ReadAsync(buffer, Stopped) is > 0 and int count)
        {
            await channel.SendDataAsync(buffer[..count], Stopped);
        }

        await SendAsync(new TaskFrame { End = true });
    }

    // Fails the whole operation if the background copy fails.
    private async Task WatchAsync(Task copy)
    {
        try
        {
            await copy;
        }
        catch (Exception e)
        {
            if (!Stopped.IsCancellationRequested)
            {
                channel.Complete(e as SwarmException ?? new SwarmException(SwarmErrorCode.FailedPrecondition, e.Message));
                Stop();
            }
        }
    }
}
