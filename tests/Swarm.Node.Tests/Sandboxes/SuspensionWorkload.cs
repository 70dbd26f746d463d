// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

internal enum SuspensionPath
{
    Suspended,
    Resumed,
    ReportedLost,
    Adopted,
}

/// <summary>
/// Writes to, suspends and resumes a few sandboxes from every host. Each start must find all acknowledged files, and run alone.
/// Their files and volumes must exist until a user removes them.
/// </summary>
internal sealed class SuspensionWorkload(SandboxWorld world, SeededRandom random)
{
    private const int MaxCallsPerSandbox = 2;

    private readonly List<Workspace> _workspaces = [];
    private readonly List<(Workspace Workspace, SimulatedHost Caller, Task Result)> _calls = [];
    private readonly List<string> _violations = [];
    private bool _isActive;
    private int _numbers;

    public void Begin()
    {
        for (int i = 0; i < 3; i++)
        {
            var workspace = new Workspace($"workspace-{i}");
            workspace.Spec = (i == 2 ? Box : Anywhere)
                .Command(world.Install(process => RunMainAsync(process, workspace)))
                .File("/input", "first")
                .SuspendWhenIdle(Seconds(4))
                .Container(c => c.Volume(workspace.Id, "/data"))
                .LostAfter(SandboxWorkload.LostAfter);
            world.Open(workspace.Spec, workspace.Id);
            _workspaces.Add(workspace);
        }

        _isActive = true;
    }

    /// <summary>Records that a node has forgotten its containers.</summary>
    public void Orphan(SandboxMachine machine) =>
        _workspaces.FindAll(w => w.Main!.Container.Engine == machine.Engine).ForEach(static w => w.MayBeLost = true);

    public void Step()
    {
        foreach (
            (Workspace workspace, SimulatedHost caller, Task result) in _calls.FindAll(static c => c.Result.IsCompleted || c.Caller.Crashed)
        )
        {
            _calls.Remove((workspace, caller, result));
            Judge(workspace, caller.Crashed ? null : result.Exception?.InnerException);
        }

        foreach (Workspace workspace in _workspaces)
        {
            bool mayBeGone = workspace.IsPruned || workspace.IsRemoved;
            Require(mayBeGone || Exists(workspace), workspace, "was deleted, although nobody asked");
            Require(
                world.Machines.Exists(m => m.Engine.Volumes.Has(workspace.Id, "")),
                workspace,
                "has lost its volume, although nobody asked"
            );
        }

        if (_violations.Count > 0)
        {
            throw new InvariantViolationException(_violations[0]);
        }

        SandboxMachine[] callers = [.. world.Machines.Where(static m => m is { Responds: true, Started.IsCompletedSuccessfully: true })];
        foreach (Workspace workspace in _isActive && callers.Length > 0 ? _workspaces : [])
        {
            if (random.Next(8) == 0 && _calls.Count(call => call.Workspace == workspace) < MaxCallsPerSandbox)
            {
                SandboxMachine caller = callers[random.Next(callers.Length)];
                int kind = random.Next(3);
                _calls.Add((workspace, caller.Host, world.Begin(client => CallAsync(client, workspace, kind), caller)));
            }
        }

        if (_isActive && _workspaces[0] is { Main.Exit: not null, IsPruned: false } pruned && random.Next(200) == 0)
        {
            Prune(pruned);
        }
    }

    /// <summary>Stops calling the sandboxes.</summary>
    public void Stop()
    {
        _isActive = false;
        world.Settle(() => _calls.Count > 0 ? $"a call to {_calls[0].Workspace.Id} has not returned" : null, seconds: 600);
    }

    /// <summary>Checks on the healed cluster that each sandbox has all of its files, and removes it.</summary>
    public void Finish()
    {
        foreach (Workspace workspace in _workspaces)
        {
            if (workspace is { MayBeLost: true, IsPruned: false } && !HasLiveCopy(workspace) && !IsOnLiveNode(workspace))
            {
                world.Call(client => client.Sandboxes.AdoptAsync(workspace.Id, workspace.Spec));
                world.CountEffect(SuspensionPath.Adopted);
                workspace.MayBeLost = false;
            }

            try
            {
                world.Call(client => CallAsync(client, workspace, kind: 0));
            }
            catch (SwarmException e) when (workspace.MayBeLost)
            {
                Judge(workspace, e);
            }

            workspace.IsRemoved = true;
            world.Call(client => client.Sandboxes.RemoveAsync(workspace.Id));
        }

        Step();
    }

    /// <summary>Gets whether a container is a stopped copy of a workspace, whose node has left and whose files went on elsewhere.</summary>
    public bool WasReplaced(FakeContainer container) =>
        !container.IsRunning
        && world.State.Get<Node>(container.Definition.NodeId) is null
        && _workspaces.Exists(w => w.Main!.Container.Id != container.Id && container.Mounts.Any(mount => mount.Name == w.Id));

    private SandboxRecord? FindRecord(Workspace workspace) => SandboxRecords.Find(world.State, SandboxRecords.GetKey(workspace.Id));

    private bool IsSaved(Workspace workspace) =>
        FindRecord(workspace) is { } record && WorkspaceFiles.FindCurrent(record, world.State) is not null;

    // A snapshot is lost with its node's state directory if that happens before its second copy.
    private bool HasLiveCopy(Workspace workspace) =>
        FindRecord(workspace) is { } record
        && WorkspaceFiles.FindCurrent(record, world.State) is { } snapshot
        && SnapshotHolders.GetLive(snapshot, world.State).Length > 0;

    private bool IsOnLiveNode(Workspace workspace) =>
        FindRecord(workspace)!.Info is { Exit: null } info && !DataNodes.IsDown(world.State.Get<Node>(info.NodeId));

    // Without a leader, nobody knows whether a snapshot has replaced the container.
    private bool Exists(Workspace workspace) =>
        world.Machines.SelectMany(static m => m.Engine.Containers).Any(c => c.Mounts.Any(mount => mount.Name == workspace.Id))
        || world.FindLeader() is null
        || IsSaved(workspace);

    private void Prune(Workspace workspace)
    {
        FakeContainer container = workspace.Main!.Container;
        if (container.Engine.Find(container.Id) == container && !container.IsRunning)
        {
            world.Note($"{workspace.Id} is pruned");
            container.Engine.Remove(container.Id);
            workspace.IsPruned = workspace.MayBeLost = true;
        }
    }

    private void Require(bool holds, Workspace workspace, string problem)
    {
        if (!holds)
        {
            _violations.Add($"{workspace.Id} {problem}");
        }
    }

    private Task<int> RunMainAsync(FakeProcess process, Workspace workspace)
    {
        Require(workspace.Main is not { Exit: null }, workspace, "is running twice");
        string[] missing = [.. workspace.Files.Where(path => !process.Files.ContainsKey(path))];
        Require(missing.Length == 0, workspace, $"has lost {string.Join(", ", missing)}");
        if (workspace.Main is not null)
        {
            world.CountEffect(SuspensionPath.Resumed);
        }

        // A pruned workspace that runs again was restored into a new container.
        workspace.IsPruned = false;
        workspace.Main = process;
        return process.RunUntilKilledAsync();
    }

    private async Task<bool> CallAsync(SwarmClient client, Workspace workspace, int kind)
    {
        string path = $"/file-{_numbers++}";
        Sandbox box =
            kind == 1
                ? await client.Sandboxes.GetOrCreateAsync(workspace.Id, workspace.Spec)
                : await client.Sandboxes.FindAsync(workspace.Id) ?? throw new InvariantViolationException($"{workspace.Id} has vanished");
        switch (kind)
        {
            case 0:
                await box.Files.WriteAsync(path, "content");
                workspace.Files.Add(path);
                break;
            case 1:
                // The second call has the same ID, and often reaches a later task than the first.
                int starts = 0;
                string program = world.Install(process =>
                {
                    Require(++starts == 1, workspace, $"ran the command {path} twice");
                    process.Files[path] = [1];
                    return Task.FromResult(0);
                });
                if ((await box.ExecAsync([program], new() { Id = path })).IsSuccess)
                {
                    workspace.Files.Add(path);
                }

                await box.SuspendAsync();
                await box.ExecAsync([program], new() { Id = path });
                break;
            default:
                await box.SuspendAsync();
                world.CountEffect(SuspensionPath.Suspended);
                break;
        }

        return true;
    }

    private void Judge(Workspace workspace, Exception? error)
    {
        if (error is null)
        {
            return;
        }

        world.Note($"{workspace.Id}: {error.Message}");
        if (error is SandboxStoppedException stopped)
        {
            Require(workspace.MayBeLost && stopped.Outcome == RunOutcome.NodeLost, workspace, $"was lost without a cause: {error.Message}");
            world.CountEffect(SuspensionPath.ReportedLost);
            return;
        }

        // A caller whose clock is far behind cannot validate the managers' certificates.
        bool isOutage =
            error is SwarmException e
            && (
                CallRetry.IsUnavailable(e)
                || e.Code == SwarmErrorCode.DeadlineExceeded
                || e.Message.Contains("certificate", StringComparison.Ordinal)
            );
        Require(isOutage, workspace, $"failed: {error}");
    }

    private sealed class Workspace(string id)
    {
        public string Id => id;
        public SandboxBuilder Spec { get; set; } = null!;
        public List<string> Files { get; } = ["/input"];
        public FakeProcess? Main { get; set; }
        public bool MayBeLost { get; set; }
        public bool IsPruned { get; set; }
        public bool IsRemoved { get; set; }
    }
}
