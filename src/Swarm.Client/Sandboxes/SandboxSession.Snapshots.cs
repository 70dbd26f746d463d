// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Client;

internal sealed partial class SandboxSession
{
    // Nothing resumes from a snapshot that is older than the last use, so the caller must decide.
    private string? RestoreAdvice =>
        Info.Protection is { Level: Protection.Types.Level.None, Snapshot: { } latest }
            ? $"Its latest snapshot is {GoDuration.Describe(GetAge(latest))} old, and lacks any later changes. "
                + $"To go back to it, call RestoreAsync with Protection.Snapshot, or run 'swarmctl sandbox restore' with its ID and {latest.Id}"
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

    public async Task<RestoreResult> RestoreAsync(DataOperationSpec spec, CancellationToken cancellationToken)
    {
        RestoreResult result;
        try
        {
            result = RestoreResult.From(
                await new SnapshotCalls(calls).RunAsync(spec.WithRestoreSandbox(_reference), null, cancellationToken)
            );
        }
        catch (SwarmException e) when (e.Code is not SwarmErrorCode.InvalidArgument && !CallRetry.IsInterruption(e))
        {
            // This throws if it is the sandbox that is missing.
            await RefreshAsync(0, cancellationToken);
            string outcome = spec.Image.Length > 0 ? "keeps its image" : "was not restored";
            throw new SwarmException(e.Code, $"{Name} {outcome}: {e.Message}", e) { Reason = e.Reason };
        }

        await RefreshAsync(0, cancellationToken);
        try
        {
            await ResumeAsync(cancellationToken);
            return result;
        }
        catch (SwarmException e) when (e.Reason == StalledReason && result.Undo is { } undo)
        {
            throw Stalled($"{Name} has its new files, but could not be resumed: {Info.Message}. To go back, restore snapshot {undo.Id}");
        }
    }

    private TimeSpan GetAge(SnapshotInfo snapshot) =>
        TimeSpan.FromSeconds(Math.Max(0, (long)(calls.Time.GetUtcNow() - snapshot.CreatedAt.ToDateTimeOffset()).TotalSeconds));
}
