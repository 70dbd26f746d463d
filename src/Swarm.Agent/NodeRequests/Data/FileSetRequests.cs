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

    public static IEnumerable<Layer> GetLayers(RestoreFiles request) =>
        request.Layers.Append(request.Journal).OfType<Layer>().Concat(request.Mounts.SelectMany(static mount => mount.Layers));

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
        CaptureFiles[] all = [request, .. request.Volumes];
        string[] created =
        [
            .. all.Select(static capture => capture.Layer).Append(request.Journal).OfType<Layer>().Select(static l => l.Id),
        ];
        SwarmException.Require(created.Distinct().Count() == created.Length, "each set and journal needs a layer of its own");
        SwarmException.Require(!all.Any(c => c.BaseIds.Append(c.Since?.Id).Contains(c.Layer.Id)), "a layer cannot depend on itself");
        foreach (string id in created)
        {
            await locks.LockLayerAsync(call, id);
        }

        NodeSandbox? sandbox = await LockAsync(call, request.Files);
        foreach (CaptureFiles volume in request.Volumes.OrderBy(static volume => volume.Files?.Volume, StringComparer.Ordinal))
        {
            SwarmException.Require(sandbox is not null && await LockAsync(call, volume.Files) is null, "only a sandbox has volumes");
        }

        Target target = sandbox is null ? await IdentifyAsync(call, request.Files) : await BeginCaptureAsync(call, sandbox);
        List<Captured> captured = [];
        ContentSink? journal;
        IFreeze? freeze = null;
        try
        {
            await locks.TakeMailboxAsync(call, Pool, MaxConcurrency);
            SandboxCommands? commands = request.Journal is null ? null : sandbox?.Commands;
            HashSet<ProgramOutput> finished = [.. commands?.Finished ?? []];
            if (request.Volumes.Count > 0)
            {
                await call.CallAsync(target.Scope, async token => freeze = await ((ISandboxFileSet)target.Files).FreezeAsync(token));
            }

            captured.Add(await ReadAsync(call, target, request));
            if (freeze is not null)
            {
                foreach (CaptureFiles volume in request.Volumes)
                {
                    captured.Add(await ReadAsync(call, await IdentifyAsync(call, volume.Files), volume));
                }

                await call.CallAsync(target.Scope, freeze.EndAsync);
                freeze.Dispose();
            }

            journal = commands is { IsEmpty: false } ? await call.WriteAsync(request.Journal!, maxBytes: 0) : null;
            if (journal is not null)
            {
                await commands!.ExportAsync(journal, finished, call.Token);
            }
        }
        finally
        {
            freeze?.Dispose();
            sandbox?.EndUse();
        }

        NodeDataResult result = await CommitAsync(call, captured[0]);
        foreach (Captured volume in captured.Skip(1))
        {
            result.Volumes.Add(await CommitAsync(call, volume));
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
            foreach (Layer layer in GetLayers(request))
            {
                await call.VerifyAsync(layer);
            }

            target ??= await IdentifyAsync(call, await CreateVolumeAsync(call, request));
            await call.InvokeAsync(() => indexes.Delete(target.Name));
            ContentSink index = await indexes.CreateAsync(call, target.Name, request.Layers[^1], maxBytes: 0);
            sandbox?.AreFilesIncomplete = true;
            await call.CallAsync(target.Scope, token => target.Files.RestoreAsync(ReadAllAsync(call, request.Layers), index, token));

            // The index predates these files, so the next capture stores them like any other change.
            var result = new NodeDataResult { Identity = target.Identity };
            foreach (MountFiles mount in sandbox is null ? [] : request.Mounts)
            {
                var files = (ISandboxFileSet)target.Files;
                await call.CallAsync(target.Scope, token => files.RestoreMountAsync(mount.Target, ReadAllAsync(call, mount.Layers), token));
                result.Volumes.Add(new NodeDataResult());
            }

            if (sandbox?.Commands is { } commands)
            {
                await commands.ImportAsync(request.Journal is null ? Stream.Null : await call.ReadAsync(request.Journal), call.Token);
                sandbox.AreFilesIncomplete = false;
            }

            await indexes.CommitAsync(call, target.Name, request.Layers[^1], index);
            return result;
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
            task.Controller as ISandboxFileSet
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

    private async Task<Captured> ReadAsync(DataCall call, Target target, CaptureFiles request)
    {
        ContentSource? since = target.IsIdentified ? await indexes.FindAsync(call, target.Name, request) : null;
        ContentSink archive = await call.WriteAsync(request.Layer, request.MaxBytes);
        ContentSink index = await indexes.CreateAsync(call, target.Name, request.Layer, request.MaxBytes);
        CaptureKind kind = await call.CallAsync(target.Scope, token => target.Files.CaptureAsync(since, archive, index, token));
        return kind == CaptureKind.Full || since is not null
            ? new Captured(target.Name, request.Layer, kind, archive, index)
            : throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the container sent only changes, although all files are needed");
    }

    private async Task<NodeDataResult> CommitAsync(DataCall call, Captured captured)
    {
        var result = new NodeDataResult { IsFull = captured.Kind == CaptureKind.Full };
        if (captured.Kind != CaptureKind.Unchanged)
        {
            result.Layer = await captured.Archive.CommitAsync();
            await indexes.CommitAsync(call, captured.Name, captured.Layer, captured.Index);
        }

        return result;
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

    private sealed record Captured(string Name, Layer Layer, CaptureKind Kind, ContentSink Archive, ContentSink Index);

    private sealed record Target(IFileSet Files, TaskScope Scope, string Name)
    {
        public string Identity { get; init; } = "";

        public bool IsIdentified { get; init; } = true;
    }
}
