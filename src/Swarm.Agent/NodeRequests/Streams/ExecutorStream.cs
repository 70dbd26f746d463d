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

namespace Swarm.Agent.Requests;

/// <summary>Serves one exec, upload, download or tunnel through a task's controller. Runs only in the task's executor mailbox.</summary>
#pragma warning disable CA1001 // The token source has no timer, and a posted cancellation can still use it after the operation.
internal sealed class ExecutorStream(ITaskController controller, string runtime, TaskChannel channel, Mailbox mailbox, ILogger logger)
#pragma warning restore CA1001
{
    private static readonly TimeSpan CloseGracePeriod = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();

    private CancellationToken Stopped => _stop.Token;

    private ITaskFileSource Files => controller as ITaskFileSource ?? throw Unsupported("copy files");

    /// <summary>Runs one of the operations below.</summary>
    internal async Task RunAsync(Func<ExecutorStream, Task> operation, CancellationToken closed)
    {
        closed.ThrowIfCancellationRequested();
        using CancellationTokenRegistration registration = closed.Register(() => mailbox.Post(Stop));
        await operation(this);
    }

    internal Task RefuseAsync() => throw Unsupported("perform this operation. Upgrade the node");

    internal Task DownloadAsync() => channel.SendFilesAsync(Files.ReadFilesAsync(channel.Request.Download, Stopped), Stopped);

    internal Task ListAsync() =>
        channel.SendFilesAsync(Files.ListFilesAsync(channel.Request.ListFiles.Path, channel.Request.ListFiles.Depth, Stopped), Stopped);

    internal Task MoveAsync() => Files.MoveFileAsync(channel.Request.MoveFile.Path, channel.Request.MoveFile.NewPath, Stopped);

    internal Task DeleteAsync() => Files.DeleteFileAsync(channel.Request.DeleteFile.Path, channel.Request.DeleteFile.Recursive, Stopped);

    internal async Task UploadAsync()
    {
        ITaskFileSource files = Files;
        await SendAsync(new TaskFrame { Accepted = true });
        await files.WriteFilesAsync(channel.ReadFilesAsync(Stopped), Stopped);
    }

    internal async Task ExecAsync()
    {
        ITaskExecSource source = controller as ITaskExecSource ?? throw Unsupported("execute commands");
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

    internal async Task TunnelAsync()
    {
        ITaskConnectionSource source = controller as ITaskConnectionSource ?? throw Unsupported("accept connections from clients");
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

    private SwarmException Unsupported(string action) =>
        new(SwarmErrorCode.Unimplemented, $"tasks with runtime '{runtime}' cannot {action}");

    private void Stop() => CancellationGuard.Cancel(_stop, error => CancellationGuard.LogCallbackThrew(logger, runtime, error));

    private Task SendAsync(TaskFrame frame) => channel.SendAsync(frame, Stopped);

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
        // Most connections of a site with WebSockets are idle.
        Memory<byte> buffer = new byte[2048];
        while (await connection.ReadAsync(buffer, Stopped) is > 0 and int count)
        {
            await channel.SendDataAsync(buffer[..count], Stopped);
            buffer = count == buffer.Length && count < TaskChannel.MaxDataBytes ? new byte[TaskChannel.MaxDataBytes] : buffer;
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
