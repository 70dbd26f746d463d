// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace FolderExecutor;

/// <summary>
/// Controls one task. The task's only state is which directory its folder is in (copying, ready, live or ended). Every transition is a
/// rename, so the agent can resume after a crash.
/// </summary>
internal sealed class FolderTaskController(string root, ClusterTask task) : TaskControllerBase(task)
{
    private bool WasStarted => Directory.Exists(Folder("live")) || Directory.Exists(Folder("ended"));

    protected override Task OnPrepareAsync(CancellationToken stop)
    {
        if (WasStarted || Directory.Exists(Folder("ready")))
        {
            throw new TaskControllerException(TaskControllerErrorKind.AlreadyPrepared, "the folder has been copied");
        }

        // The exception message becomes the task's error. Because nothing has started yet, the task is marked REJECTED.
        string source = Definition.Spec.Generic.Payload.Unpack<StringValue>().Value;
        if (!Directory.Exists(source))
        {
            throw new TaskControllerException($"the folder '{source}' does not exist on this node");
        }

        Delete("copying");
        Directory.CreateDirectory(Folder("copying"));
        foreach (string file in Directory.GetFiles(source))
        {
            stop.ThrowIfCancellationRequested();
            File.Copy(file, Path.Combine(Folder("copying"), Path.GetFileName(file)));
        }

        return MoveAsync("copying", "ready");
    }

    protected override Task OnStartAsync(CancellationToken stop) =>
        WasStarted
            ? throw new TaskControllerException(TaskControllerErrorKind.AlreadyStarted, "the folder is already live")
            : MoveAsync("ready", "live");

    protected override async Task OnWaitAsync(CancellationToken stop)
    {
        var gone = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var watcher = new FileSystemWatcher(Path.GetDirectoryName(Folder("live"))!, Definition.Id) { EnableRaisingEvents = true };
        watcher.Deleted += (_, _) => gone.TrySetResult();
        watcher.Renamed += (_, _) => gone.TrySetResult();
        if (Directory.Exists(Folder("live")))
        {
            await gone.Task.WaitAsync(stop);
        }

        // This is the first method called after an agent restart. Throw if the work was lost, or the task would be marked COMPLETE.
        if (!Directory.Exists(Folder("ended")))
        {
            throw new TaskExitException(1, "task: its folder was deleted or moved");
        }
    }

    protected override Task OnShutdownAsync(CancellationToken stop) =>
        Directory.Exists(Folder("live")) ? MoveAsync("live", "ended") : Task.CompletedTask;

    protected override Task OnRemoveAsync(CancellationToken stop)
    {
        Delete("copying", "ready", "live", "ended");
        return Task.CompletedTask;
    }

    private string Folder(string stage) => Path.Combine(Directory.CreateDirectory(Path.Combine(root, stage)).FullName, Definition.Id);

    private Task MoveAsync(string from, string to)
    {
        Directory.Move(Folder(from), Folder(to));
        return Task.CompletedTask;
    }

    private void Delete(params string[] stages)
    {
        foreach (string folder in stages.Select(Folder).Where(Directory.Exists))
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
