// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Tasks;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Requests;

/// <summary>Describes, captures and restores the files of sandboxes and volumes. Runs only in the agent's mailbox.</summary>
/// <param name="scope">The scope in which <paramref name="engine"/> is called.</param>
internal sealed class FileSetRequests(INodeData engine, TaskSet tasks, FileIndexes indexes, DataLocks locks, TaskScope scope)
{
    /// <summary>The name of the mailboxes for work that involves the engine.</summary>
    public const string Pool = "snapshots";

    public const int MaxConcurrency = 4;

    /// <summary>Gets the name that a sandbox's files are locked and indexed under.</summary>
    public static string NameSandbox(string taskId) => $"task {taskId}";

    public async Task<NodeDataResult> DescribeAsync(DataCall call)
    {
        Target target = await FindAsync(call, call.Request.Describe);
        return await call.CallAsync(target.Scope, target.Files.DescribeAsync);
    }

    public async Task<NodeDataResult> MeasureAsync(DataCall call)
    {
        Target target = await FindAsync(call, call.Request.Measure);
        return new NodeDataResult { Size = await call.CallAsync(target.Scope, target.Files.MeasureFilesAsync) };
    }

    public async Task<NodeDataResult> CaptureAsync(DataCall call)
    {
        CaptureFiles request = call.Request.Capture;
        await locks.LockLayerAsync(call, request.Layer.Id);
        if (request.Journal is not null)
        {
            SwarmException.Require(request.Journal.Id != request.Layer.Id, "a journal needs a layer of its own");
            await locks.LockLayerAsync(call, request.Journal.Id);
        }

        SwarmException.Require(!request.BaseIds.Append(request.Since?.Id).Contains(request.Layer.Id), "a layer cannot depend on itself");
        NodeSandbox? sandbox = await LockAsync(call, request.Files);
        Target target = sandbox is null ? await IdentifyAsync(call, request.Files) : await BeginCaptureAsync(call, sandbox);
        CaptureKind kind;
        ContentSink archive;
        ContentSink index;
        ContentSink? journal;
        try
        {
            await locks.TakeMailboxAsync(call, Pool, MaxConcurrency);
            ContentSource? since = target.IsIdentified ? await indexes.FindAsync(call, target.Name, request) : null;
            archive = await call.WriteAsync(request.Layer, request.MaxBytes);
            index = await indexes.CreateAsync(call, target.Name, request.Layer, request.MaxBytes);
            SandboxCommands? commands = request.Journal is null ? null : sandbox?.Commands;
            HashSet<ProgramOutput> finished = [.. commands?.Finished ?? []];
            kind = await call.CallAsync(target.Scope, token => target.Files.CaptureAsync(since, archive, index, token));
            if (kind != CaptureKind.Full && since is null)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    "the container sent only changes, although all files are needed"
                );
            }

            journal = commands is { IsEmpty: false } ? await call.WriteAsync(request.Journal!, maxBytes: 0) : null;
            if (journal is not null)
            {
                await commands!.ExportAsync(journal, finished, call.Token);
            }
        }
        finally
        {
            sandbox?.EndUse();
        }

        var result = new NodeDataResult { IsFull = kind == CaptureKind.Full };
        if (kind != CaptureKind.Unchanged)
        {
            result.Layer = await archive.CommitAsync();
            await call.InvokeAsync(() => indexes.Delete(target.Name));
            await index.CommitAsync();
        }

        result.Journal = journal is null ? null : await journal.CommitAsync();
        return result;
    }

    public async Task<NodeDataResult> RestoreAsync(DataCall call)
    {
        RestoreFiles request = call.Request.Restore;
        SwarmException.Require(request.Layers.Count > 0, "a restore needs at least one layer");
        NodeSandbox? sandbox = await LockAsync(call, request.Files);
        Target? target = sandbox is null ? null : Of(sandbox);
        sandbox?.BeginRestore(call.Abort);
        try
        {
            await locks.TakeMailboxAsync(call, Pool, MaxConcurrency);
            foreach (Layer layer in request.Layers.Append(request.Journal).OfType<Layer>())
            {
                await call.VerifyAsync(layer);
            }

            target ??= await IdentifyAsync(call, await CreateVolumeAsync(call, request));
            await call.InvokeAsync(() => indexes.Delete(target.Name));
            ContentSink index = await indexes.CreateAsync(call, target.Name, request.Layers[^1], maxBytes: 0);
            sandbox?.AreFilesIncomplete = true;
            await call.CallAsync(target.Scope, async token =>
            {
                await target.Files.RestoreAsync(ReadAllAsync(call, request.Layers), index, token);
                return true;
            });
            if (sandbox?.Commands is { } commands)
            {
                await commands.ImportAsync(request.Journal is null ? Stream.Null : await call.ReadAsync(request.Journal), call.Token);
                sandbox.AreFilesIncomplete = false;
            }

            await index.CommitAsync();
            return new NodeDataResult { Identity = target.Identity };
        }
        finally
        {
            sandbox?.EndUse();
        }
    }

    private static async IAsyncEnumerable<Stream> ReadAllAsync(DataCall call, IEnumerable<Layer> layers)
    {
        foreach (Layer layer in layers)
        {
            ContentSource content = await call.ReadAsync(layer);
            yield return content;
            await content.CloseAsync();
        }
    }

    private static Target Of(NodeSandbox sandbox)
    {
        TaskRunner task = sandbox.GetContainerTask();
        IFileSet files =
            task.Controller as IFileSet
            ?? throw new SwarmException(SwarmErrorCode.Unimplemented, $"the executor of task {task.Id} cannot take snapshots of it");
        return new Target(files, task.Supervisor!.Scope, NameSandbox(sandbox.Id));
    }

    private static async Task<Target> BeginCaptureAsync(DataCall call, NodeSandbox sandbox)
    {
        while (call.Request.Capture.AllowsRunning && sandbox.FindChangingTask() is { } changing)
        {
            await call.UntilAsync(changing.Supervisor!.Scope, () => sandbox.FindChangingTask() != changing);
        }

        Target target = Of(sandbox);
        sandbox.BeginCapture(call.Request.Capture.AllowsRunning, call.Abort);
        return target;
    }

    private async Task<NodeSandbox?> LockAsync(DataCall call, FileSet? files)
    {
        SwarmException.Require(files is { TaskId.Length: > 0 } or { Volume.Length: > 0 }, "the request must name a task or a volume");
        await locks.LockSetAsync(call, files.HasTaskId ? NameSandbox(files.TaskId) : $"volume {files.Volume}");
        return files.HasTaskId ? await FindSandboxAsync(call, files.TaskId) : null;
    }

    private async Task<NodeSandbox> FindSandboxAsync(DataCall call, string taskId)
    {
        NodeSandbox sandbox = tasks.GetSandbox(taskId);
        await sandbox.GetCommandsAsync(call.Token);
        return sandbox;
    }

    private async Task<Target> FindAsync(DataCall call, FileSet files)
    {
        if (!files.HasTaskId)
        {
            return await GetVolumeAsync(call, files.Volume, files.Identity);
        }

        NodeSandbox sandbox = await FindSandboxAsync(call, files.TaskId);
        return Of(sandbox);
    }

    private Task<Target> GetVolumeAsync(DataCall call, string name, string identity) =>
        call.CallAsync(scope, _ =>
            Task.FromResult(
                new Target(engine.GetVolume(name, identity), scope, $"volume {name} {identity}")
                {
                    Identity = identity,
                    IsIdentified = identity is not ("" or EngineVolumes.ForeignIdentity),
                }
            )
        );

    // An index must never be applied to another volume with the same name.
    private async Task<Target> IdentifyAsync(DataCall call, FileSet files)
    {
        Target volume = await GetVolumeAsync(call, files.Volume, files.Identity);
        NodeDataResult found = await call.CallAsync(scope, volume.Files.DescribeAsync);
        return await GetVolumeAsync(call, files.Volume, found.Identity);
    }

    private async Task<FileSet> CreateVolumeAsync(DataCall call, RestoreFiles request)
    {
        if (request.Files.Identity.Length > 0)
        {
            return request.Files;
        }

        SwarmException.Require(request.Creator.Length > 0, "a restore needs the volume's identity, or a creator for a new one");
        string name = request.Files.Volume;
        string identity = await call.CallAsync(scope, token => engine.CreateVolumeAsync(name, request.Creator, request.Labels, token));
        return new FileSet { Volume = name, Identity = identity };
    }

    private sealed record Target(IFileSet Files, TaskScope Scope, string Name)
    {
        public string Identity { get; init; } = "";

        public bool IsIdentified { get; init; } = true;
    }
}
