// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Receives input for a task whose start is on hold, then lets it start. Callers upload one at a time and all send the same input, so each
/// attempt overwrites any interrupted one. Runs in the agent's mailbox.
/// </summary>
internal sealed class InputDelivery(
    TaskScope scope,
    TaskManagerMachine machine,
    ITaskController? controller,
    MainProgram program,
    Action<Action<TaskManagerMachine>> update
)
{
    private const int MaxProgressLength = 500;

    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(250);

    private readonly List<TaskChannel> _callers = [];

    // How long an upload may stall while another caller waits. It doubles each time, so that slow callers cannot livelock.
    private TimeSpan _stallTimeout = TimeSpan.FromSeconds(15);
    private volatile TaskFile? _currentFile;

    private bool NeedsInput => machine.NeedsInput;

    public async Task ServeAsync(TaskChannel channel, CancellationToken closed)
    {
        await ReportProgressAsync(channel, closed);
        if (!TaskSettings.IsHeld(machine.Task))
        {
            return;
        }

        _callers.Add(channel);
        try
        {
            await scope.UntilAsync(() => _callers[0] == channel || !NeedsInput || closed.IsCancellationRequested);
            scope.ThrowIfClosed(closed);
            if (NeedsInput)
            {
                await ReceiveAsync(channel, closed);
            }
        }
        finally
        {
            _callers.Remove(channel);
            scope.Notify();
        }

        // Until STARTING is durable, a crash would leave the task waiting for a caller that thinks it is done.
        await scope.UntilAsync(() => machine.SavedStatus.State >= TaskState.Starting || closed.IsCancellationRequested);
        scope.ThrowIfClosed(closed);
    }

    private async Task ReportProgressAsync(TaskChannel channel, CancellationToken closed)
    {
        string reported = "";
        while (!await scope.UntilAsync(() => machine.Status.State >= TaskState.Ready, ProgressInterval))
        {
            scope.ThrowIfClosed(closed);
            string progress = machine.Status.Err;
            await scope.CallAsync(_ =>
            {
                progress = (controller as ITaskProgressSource)?.Progress ?? progress;
                return Task.CompletedTask;
            });
            if (progress.Length > 0 && progress != reported)
            {
                reported = progress;
                await channel.SendAsync(
                    new TaskFrame { Progress = UntrustedText.Sanitize(UntrustedText.Truncate(progress, MaxProgressLength)) },
                    closed
                );
            }
        }
    }

    private async Task ReceiveAsync(TaskChannel channel, CancellationToken closed)
    {
        ReadOnlyMemory<byte> input = default;
        bool isDisplaced = false;
        Task<Exception?> upload = scope.CallAsync(
            async token => input = await ReadAsync(channel, token),
            () => isDisplaced || !NeedsInput || closed.IsCancellationRequested
        );
        scope.Track(upload);
        while (!upload.IsCompleted && !isDisplaced && !scope.IsStopped)
        {
            (TaskFile?, long) before = GetPosition();
            isDisplaced = !await scope.UntilAsync(() => upload.IsCompleted, _stallTimeout) && _callers.Count > 1 && GetPosition() == before;
        }

        scope.Notify();
        Exception? error = await upload;
        _currentFile = null;
        scope.ThrowIfClosed(closed);
        if (!NeedsInput)
        {
            return;
        }

        if (error is not null && isDisplaced)
        {
            _stallTimeout *= 2;
            throw new SwarmException(SwarmErrorCode.Unavailable, "the upload stalled, so another caller took over");
        }

        // An executor may wrap the error of a broken stream, which is not the task's fault.
        if (error is not null && (channel.Closed.IsCompleted || ProgramWatchdog.IsTransient(error)))
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"the upload was interrupted: {error.Message}", error);
        }

        string? reason = error?.Message ?? await program.StoreInputAsync(input);
        string? problem = reason is null ? null : $"cannot write the task's input: {reason}";
        if (problem is null)
        {
            update(static task => task.InputReceived());
        }
        else if (NeedsInput)
        {
            update(task => task.Reject(problem, scope.Time.GetUtcNow()));
        }
    }

    private (TaskFile?, long) GetPosition() => _currentFile is { } file ? (file, file.Content.Position) : default;

    // Runs in the executor's mailbox.
    private async Task<ReadOnlyMemory<byte>> ReadAsync(TaskChannel channel, CancellationToken cancellationToken)
    {
        await channel.SendAsync(new TaskFrame { Accepted = true }, cancellationToken);
        await using IAsyncEnumerator<TaskFile> files = channel.ReadFilesAsync(cancellationToken).GetAsyncEnumerator(cancellationToken);
        if (await files.MoveNextAsync())
        {
            ITaskFileSource target = controller as ITaskFileSource ?? throw new TaskControllerException("its executor cannot copy files");
            _currentFile = files.Current;
            await target.WriteFilesAsync(TrackFilesAsync(files), cancellationToken);
            if (_currentFile is not null)
            {
                throw new TaskControllerException("its executor did not copy all files");
            }
        }

        return await channel.ReadInputAsync(program.Output is null ? 0 : TaskSettings.MaxInputBytes, cancellationToken);
    }

    private async IAsyncEnumerable<TaskFile> TrackFilesAsync(IAsyncEnumerator<TaskFile> files)
    {
        do
        {
            _currentFile = files.Current;
            yield return files.Current;
        } while (await files.MoveNextAsync());

        _currentFile = null;
    }
}
