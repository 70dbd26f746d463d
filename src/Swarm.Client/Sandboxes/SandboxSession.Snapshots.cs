// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Client;

internal sealed partial class SandboxSession
{
    // Nothing resumes from a snapshot that is older than the last use, so the caller must decide.
    private string? RestoreAdvice =>
        Info.Protection is { Level: Protection.Types.Level.None, Snapshot: { } latest }
            ? $"Its latest snapshot is {GoDuration.Describe(GetAge(latest))} old, and lacks any later changes. "
                + "To go back to it, call RestoreAsync with Protection.Snapshot"
            : null;

    public async Task<SnapshotInfo> SnapshotAsync(string name, CancellationToken cancellationToken)
    {
        using IDisposable? use = Info.State == State.Running ? KeepAlive() : null;
        try
        {
            var spec = new DataOperationSpec { SnapshotSandbox = _reference, Name = name };
            return (await new SnapshotCalls(calls).RunAsync(spec, progress: null, cancellationToken)).Snapshots[0];
        }
        catch (SwarmException e) when (e.Code is SwarmErrorCode.NotFound or SwarmErrorCode.FailedPrecondition)
        {
            await RefreshAsync(0, cancellationToken);
            ThrowIfStopped();
            throw;
        }
    }

    public async Task RestoreAsync(string snapshotId, CancellationToken cancellationToken)
    {
        await RefreshAsync(0, cancellationToken);
        string ownerId = Info.TaskId;
        try
        {
            var request = new RestoreSandboxRequest { Sandbox = _reference, SnapshotId = snapshotId };
            Update(await SnapshotCalls.CallAsync(calls.Sandboxes.RestoreSandboxAsync(request, cancellationToken: cancellationToken)));
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            // This throws if it is the sandbox that is missing.
            await RefreshAsync(0, cancellationToken);
            throw;
        }

        // Another caller's resume may be the one that fails. The files are replaced exactly when the container gets a new owner.
        await ResumeAsync(cancellationToken);
        if (Info.TaskId == ownerId)
        {
            throw new SwarmException(SwarmErrorCode.Aborted, $"{Name} could not be restored, and has kept its files. Try again");
        }
    }

    private TimeSpan GetAge(SnapshotInfo snapshot) =>
        TimeSpan.FromSeconds(Math.Max(0, (long)(calls.Time.GetUtcNow() - snapshot.CreatedAt.ToDateTimeOffset()).TotalSeconds));
}
